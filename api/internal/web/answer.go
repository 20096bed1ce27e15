package web

import (
	"net/http"
	"strconv"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
)

// HeaderRev is the header with the revision of every successful answer.
const HeaderRev = "Conclave-Rev"

// Answer sends a successful answer.
func Answer(c *gin.Context, status int, rev uint64, body []byte) error {
	c.Header(HeaderRev, strconv.FormatUint(rev, 10))
	if partOf(c.Request) == nil { // a batch has these once
		// Caches must revalidate, since a stored answer is of an earlier revision. Clients choose the values, so browsers
		// must not interpret them as anything but JSON (nosniff).
		c.Header("Content-Type", "application/json")
		c.Header("Cache-Control", "no-cache")
		c.Header("X-Content-Type-Options", "nosniff")
	}
	c.Status(status)
	_, _ = c.Writer.Write(body) // the client may be gone; ignore the error
	return nil
}

// AnswerLarge is like Answer, for a large body, which add appends. bytes is its greatest size: see Reserve.
func (in *Input) AnswerLarge(rev uint64, bytes int, add func([]byte) []byte) error {
	return in.AnswerLargeWith(http.StatusOK, rev, bytes, add)
}

// AnswerLargeWith is AnswerLarge with another status than 200.
func (in *Input) AnswerLargeWith(status int, rev uint64, bytes int, add func([]byte) []byte) error {
	if err := in.Reserve(bytes); err != nil {
		return err
	}
	buf := limit.TakeBuffer(bytes)
	body := add(*buf)
	defer limit.GiveBuffer(buf, body)
	return Answer(in.c, status, rev, body)
}

// EntityTag is the ETag of an entry with this revision.
func EntityTag(rev uint64) string { return `"` + strconv.FormatUint(rev, 10) + `"` }
