// Package webhook delivers the notices of the replicated state to receivers, in the format of Standard Webhooks.
//
// It guarantees that each notice is sent until the receiver takes it, refuses it for good, it is too old, or a full
// outbox drops it; that the notices of one room arrive in order; and that a slow receiver delays no other. It decides
// nothing about what is sent: the state machine fills the outboxes, and package api writes the bodies. It must never
// log a URL or a secret.
//
// The backoff between attempts is kept only in the leader's memory, so a new leader retries immediately. In the log, a
// dead receiver would cost a write for each attempt.
//
// Package api calls it. While the node leads, Deliver owns one goroutine for each webhook, and one for each request.
package webhook
