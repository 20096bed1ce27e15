/**
 * Runs real Conclave nodes for tests and development scripts. Begin with {@link startConclave}. This module needs Node;
 * `@conclave/testing/react` and `@conclave/testing/fixed` also work in a browser.
 *
 * @packageDocumentation
 */
export { findBinary } from './binary.js';
export type { Link, LinkOptions } from './link.js';
export { type StartOptions, startConclave, type TestConclave, type TokenOptions } from './start.js';
