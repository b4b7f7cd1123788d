package io.floatvalve.benchmarks.compare;

import java.nio.file.Path;
import java.util.Map;

/**
 * The result of one {@link Trial}.
 *
 * @param figures only {@link Figure#CRASHES} if the service has crashed
 * @param broken whether the service has crashed or hung for another reason than a full heap
 */
record Run(Contender contender, Map<Figure, Long> figures, boolean broken, Path log) {}
