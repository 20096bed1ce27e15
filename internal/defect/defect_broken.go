//go:build broken

package defect

// See defect.go. No server may be open while they change.
var PresenceSkipsNewPeers, ExpiryIsFinal bool
