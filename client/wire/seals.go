package wire

// MaxSeals is how many keys one request to POST /v1/seals may have.
const MaxSeals = 256

// Seals is the body of POST /v1/seals.
type Seals struct {
	// Keys are idempotency keys of the form ~NAME~NUMBER. No request with a lower number of the same name and subject is
	// applied afterwards.
	Keys []string `json:"keys"`
}

// SealsResult is the response to Seals.
type SealsResult struct {
	Sealed int `json:"sealed"` // the number of keys
}
