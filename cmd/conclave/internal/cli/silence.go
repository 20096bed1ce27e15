package cli

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"conclave/api"
)

const silenceDay = 24 * time.Hour

// ParseSilence reads after how much silence a lasting room ends: days, a duration, or "never", which is api.Never.
func ParseSilence(text string) (time.Duration, error) {
	if text == "never" {
		return api.Never, nil
	}
	d, err := time.ParseDuration(text)
	if number, ok := strings.CutSuffix(text, "d"); ok {
		var days uint64
		days, err = strconv.ParseUint(number, 10, 16)
		d = time.Duration(days) * silenceDay
	}
	if err != nil || d < time.Second {
		return 0, fmt.Errorf("want a time like 30d or 12h, or never; got %q", text)
	}
	return d, nil
}

// FormatSilence writes what ParseSilence reads. On the wire, "never" is 0.
func FormatSilence(d time.Duration) string {
	switch {
	case d <= 0:
		return "never"
	case d%silenceDay == 0:
		return fmt.Sprintf("%dd", d/silenceDay)
	}
	return d.String()
}
