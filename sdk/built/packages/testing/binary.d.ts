/**
 * Returns the path of the `conclave` binary. It is the first of: the environment variable `CONCLAVE`;
 * `.conclave/conclave` in `root` or a directory above it; the binary of the npm package `conclave`; and `conclave` in
 * the `PATH`. If there is none, the error says how to install it.
 */
export declare function findBinary(root?: string): string;
