// Package reference generates the manual's tables of limits, error codes and metrics from the code.
//
// It has only a test, which fails if a committed page in docs/reference is stale, and rewrites it with UPDATE=1.
package reference
