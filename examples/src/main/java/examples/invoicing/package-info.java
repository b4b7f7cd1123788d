/** A complete consumer application without a framework. */
@NullMarked
package examples.invoicing;

import org.jspecify.annotations.NullMarked;
