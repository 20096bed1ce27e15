package wire

import "encoding/json"

// Batch is the body of POST /v1/batch.
type Batch struct {
	Requests []BatchRequest `json:"requests"`
}

// BatchRequest is one part of a batch. Path is percent-encoded, begins with /v1, and includes the query.
type BatchRequest struct {
	Method  string            `json:"method"`
	Path    string            `json:"path"`
	Headers map[string]string `json:"headers,omitempty"`
	Body    json.RawMessage   `json:"body,omitempty"`
}

// BatchResponses has one response for each request of a batch, in the same order.
type BatchResponses struct {
	Responses []BatchResponse `json:"responses"`
}

// BatchResponse is the response that a part would have got alone. The body of an error is a Problem.
type BatchResponse struct {
	Status  int               `json:"status"`
	Headers map[string]string `json:"headers"`
	Body    json.RawMessage   `json:"body,omitempty"`
}
