# Alert rules for Prometheus. Adjust the thresholds to your application. docs/health.md shows what
# to do when an alert fires. In Spring Boot, /actuator/floatvalve shows the text of explain().
#
# increase() ignores the value that a counter already had when it was first scraped. So the rules
# that must notice a single message also match a new series whose value is above 0.
groups:
  - name: floatvalve
    rules:
      - alert: FloatvalveDown
        expr: floatvalve_health_status{status="down"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The health of {{ $labels.instance }} is DOWN"
          description: The metric floatvalve_health_finding names the cause, and explain() says what to do.

      # The findings that this rule leaves out have their own alerts below.
      - alert: FloatvalveFinding
        expr: |
          max by (job, code, source) (
            floatvalve_health_finding{code!~"not-connected|connection-blocked|messages-not-confirmed|rate-limit-near"}
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Health finding {{ $labels.code }} for {{ $labels.source }}"
          description: Read explain(), which describes the problem and says what to do. docs/health.md lists all findings.

      - alert: FloatvalvePublisherDisconnected
        expr: floatvalve_publisher_disconnected > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Publisher '{{ $labels.publisher }}' has no connection"
          description: Check the broker and the network. Floatvalve reconnects by itself.

      - alert: FloatvalveConsumerDisconnected
        expr: floatvalve_consumer_disconnected > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Consumer '{{ $labels.consumer }}' has no connection"
          description: Check the broker and the network. Floatvalve reconnects by itself.

      - alert: FloatvalvePublisherBlocked
        expr: floatvalve_publisher_blocked > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Publisher '{{ $labels.publisher }}' is blocked by the broker"
          description: Check the broker's memory, disk and quotas.

      - alert: FloatvalveMessagesNotConfirmed
        expr: |
          sum by (job, publisher, reason) (
            increase(floatvalve_publisher_unconfirmed_total[5m]) > 0
            or (
              floatvalve_publisher_unconfirmed_total > 0
              unless last_over_time(floatvalve_publisher_unconfirmed_total[1h] offset 5m)
            )
          )
        labels:
          severity: warning
        annotations:
          summary: "Publisher '{{ $labels.publisher }}' has unconfirmed messages ({{ $labels.reason }})"
          description: The broker may not have stored these messages. Look in the application's log for the reason.

      - alert: FloatvalveSendQueueFilling
        expr: floatvalve_publisher_queued > 100
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Publisher '{{ $labels.publisher }}' has {{ $value }} messages that wait to be sent"
          description: The application publishes faster than the broker or a rate limit allows. Read explain() for the cause.

      - alert: FloatvalveDeadLetters
        expr: |
          sum by (job, consumer) (
            increase(floatvalve_consumer_messages_total{result="dead_lettered"}[5m]) > 0
            or (
              floatvalve_consumer_messages_total{result="dead_lettered"} > 0
              unless last_over_time(floatvalve_consumer_messages_total{result="dead_lettered"}[1h] offset 5m)
            )
          )
        labels:
          severity: warning
        annotations:
          summary: "Consumer '{{ $labels.consumer }}' has new dead letters"
          description: Run 'floatvalve dead-letters list' to see why they failed. Fix the cause, and then replay them.

      # This rule and the next need managementUri (RabbitMQ) or adminUrl (Pulsar).
      - alert: FloatvalveDeadLettersWaiting
        expr: max by (job, destination) (floatvalve_consumer_dead_letters) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Dead letters are waiting in '{{ $labels.destination }}' ({{ $value }} in total)"
          description: Run 'floatvalve dead-letters list' to see why they failed, and then replay or delete them.

      - alert: FloatvalveBacklog
        expr: max by (job, consumer) (floatvalve_consumer_backlog) > 1000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Consumer '{{ $labels.consumer }}' has a backlog of {{ $value }} messages"
          description: The consumers are slower than the publishers, or they are paused. Read explain() for the cause.

      - alert: FloatvalveMessagesDiscarded
        expr: |
          sum by (job, consumer) (
            increase(floatvalve_consumer_messages_total{result="discarded"}[5m]) > 0
            or (
              floatvalve_consumer_messages_total{result="discarded"} > 0
              unless last_over_time(floatvalve_consumer_messages_total{result="discarded"}[1h] offset 5m)
            )
          )
        labels:
          severity: warning
        annotations:
          summary: "Consumer '{{ $labels.consumer }}' discards messages"
          description: These messages were deleted without being handled successfully. The application's log has one line for each.

      - alert: FloatvalveHandlersFailing
        expr: |
          sum by (job, consumer) (rate(floatvalve_consumer_messages_total{result="retried"}[5m]))
            / sum by (job, consumer) (rate(floatvalve_consumer_messages_total[5m])) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Consumer '{{ $labels.consumer }}' retries more than half of its attempts"
          description: Look in the application's log for the exception that the handler throws.

      - alert: FloatvalveMessageStuck
        expr: floatvalve_consumer_oldest_unacknowledged_seconds > 30
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Consumer '{{ $labels.consumer }}' has not acknowledged a message for {{ $value | humanizeDuration }}"
          description: A handler hangs, or a message waits for a retry. Read explain() for the cause.

      - alert: FloatvalveSlowPublishing
        expr: |
          histogram_quantile(0.99, sum by (job, publisher, le) (
            rate(floatvalve_publisher_latency_buckets_total{stage="publish"}[5m])
          )) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Publisher '{{ $labels.publisher }}' takes {{ $value | humanizeDuration }} to publish a message (p99)"
          description: Compare the stages send_queue and confirm on the dashboard. If confirm is long, the broker or its disk is slow.

      # Messages without a publish time have no end_to_end latency, so this also checks the stage handler.
      - alert: FloatvalveSlowConsuming
        expr: |
          max by (job, consumer) (
            histogram_quantile(0.99, sum by (job, consumer, stage, le) (
              rate(floatvalve_consumer_latency_buckets_total{stage=~"end_to_end|handler"}[5m])
            ))
          ) > 10
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Consumer '{{ $labels.consumer }}' finishes a message after {{ $value | humanizeDuration }} (p99)"
          description: To see where the time goes, compare the stages transit, prefetch and handler on the dashboard, or run 'floatvalve report'.

      - alert: FloatvalvePublisherNearRateLimit
        expr: floatvalve_publisher_rate_limit_used_ratio > 0.8
        for: 10m
        labels:
          severity: info
        annotations:
          summary: "Publisher '{{ $labels.publisher }}' uses {{ $value | humanizePercentage }} of its rate limit"
          description: At the limit, messages wait before they are sent. Raise the limit, or publish less.

      - alert: FloatvalveConsumerNearRateLimit
        expr: floatvalve_consumer_rate_limit_used_ratio > 0.8
        for: 10m
        labels:
          severity: info
        annotations:
          summary: "Consumer '{{ $labels.consumer }}' uses {{ $value | humanizePercentage }} of its rate limit"
          description: At the limit, a backlog builds up at the broker. Raise the limit if that is not acceptable.
