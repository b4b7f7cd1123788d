package io.floatvalve.faults.broker;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Drops the packets between one node and the others of its cluster. Clients still reach all nodes.
 * The rules name only ports of these nodes. They belong to a process of nft that ends with its
 * input, so the kernel removes them even if this JVM is killed.
 */
public final class RabbitPartition {
  private static final Duration LIMIT = Duration.ofSeconds(60);

  /** The source address tells the node's later connections from those between the others. */
  private static final String MARK_AND_LIST_CONNECTIONS =
      """
      application:set_env(kernel, inet_dist_connect_options, [{ip, {127,0,0,2}}]),
      {erl_epmd:names(), [{element(2, inet:port(S)), element(2, element(2, inet:peername(S)))}
        || {_, S} <- erlang:system_info(dist_ctrl)]}.""";

  private static final String AWAIT_NODE_COUNT =
      """
      (fun Wait(0) -> error(timeout);
           Wait(N) -> case length(nodes()) of %d -> ok; _ -> timer:sleep(500), Wait(N - 1) end
       end)(%d).""";

  private static final Pattern LISTENER = Pattern.compile("\"floatvalve(\\d+)\",\\s*(\\d+)");
  private static final Pattern CONNECTION = Pattern.compile("\\{(\\d+),\\s*(\\d+)}");

  private final Process nft;
  private final List<RabbitNode> others;

  /** Returns when the others have noticed the partition. */
  public RabbitPartition(RabbitNode node, List<RabbitNode> others) throws IOException {
    this.others = others;
    String commands =
        "add table ip floatvalve%d { flags owner; chain out { type filter hook output priority 0; %s }; }\n"
            .formatted(node.port(), rules(node));
    nft =
        new ProcessBuilder("nft", "-i")
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    try {
      nft.getOutputStream().write(commands.getBytes(UTF_8));
      nft.getOutputStream().flush();
      awaitNodes(others.size() - 1);
    } catch (IOException | RuntimeException e) {
      nft.destroyForcibly();
      throw new IOException("no partition; it needs nftables and root", e);
    }
  }

  private static String rules(RabbitNode node) {
    String ports = node.ctl("eval", MARK_AND_LIST_CONNECTIONS);
    StringBuilder rules = new StringBuilder();
    for (var listener : LISTENER.matcher(ports).results().toList()) {
      boolean own = Integer.parseInt(listener.group(1)) == node.port();
      rules.append(own ? "" : "ip saddr 127.0.0.2 ").append(drop("tcp dport " + listener.group(2)));
    }
    for (var pair : CONNECTION.matcher(ports).results().toList()) {
      rules.append(drop("tcp sport " + pair.group(1) + " tcp dport " + pair.group(2)));
      rules.append(drop("tcp sport " + pair.group(2) + " tcp dport " + pair.group(1)));
    }
    return rules.toString();
  }

  private static String drop(String match) {
    return "ip daddr 127.0.0.1 " + match + " drop; ";
  }

  /** Returns when the nodes have connected again. */
  public void end() throws InterruptedException {
    nft.destroyForcibly().waitFor(LIMIT.toSeconds(), TimeUnit.SECONDS);
    awaitNodes(others.size());
  }

  private void awaitNodes(int count) {
    others.forEach(
        each -> each.ctl("eval", AWAIT_NODE_COUNT.formatted(count, 2 * LIMIT.toSeconds())));
  }
}
