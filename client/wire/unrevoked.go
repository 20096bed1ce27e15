package wire

// Unrevoked is the response of POST /v1/policy/unrevoke.
type Unrevoked struct {
	Rev    uint64 `json:"rev"`
	Lifted bool   `json:"lifted"` // false if no revocation was in force
}
