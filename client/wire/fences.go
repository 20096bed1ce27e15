package wire

import (
	"fmt"
	"net/url"
	"strings"
)

// HeaderFences names the locks on which a change of a room depends. FormatFences returns its value.
const HeaderFences = "Conclave-Fences"

// Fence names one grant of a lock.
type Fence struct {
	Room, Store, Key string
	Fence            uint64
}

// FormatFences returns the value of HeaderFences.
func FormatFences(fences []Fence) string {
	items := make([]string, len(fences))
	for i, f := range fences { // PathEscape also encodes commas
		items[i] = fmt.Sprintf("%s/%s/%s=%d", url.PathEscape(f.Room), url.PathEscape(f.Store), url.PathEscape(f.Key), f.Fence)
	}
	return strings.Join(items, ", ")
}
