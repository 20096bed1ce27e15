package wire

// MaxRenewalsBytes bounds the body of POST /v1/renewals.
const MaxRenewalsBytes = 32 << 10

// Renewals is the body of POST /v1/renewals.
type Renewals struct {
	Locks []Renewal `json:"locks"`
}

// Renewal names a lock as the request that renews it alone would.
type Renewal struct {
	Room    string `json:"room"`
	Session string `json:"session,omitempty"`
	Store   string `json:"store,omitempty"`
	Key     string `json:"key"`
	Fence   uint64 `json:"fence"`
	Owner   string `json:"owner"`
}

// RenewalsResult has the indexes of the locks that were not renewed, in ascending order. They may still be held.
type RenewalsResult struct {
	NotRenewed []int `json:"not_renewed"`
}
