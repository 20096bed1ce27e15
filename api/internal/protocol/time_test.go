package protocol

import (
	"strconv"
	"testing"
)

func TestAppendTime_AgreesWithFormatTime(t *testing.T) {
	for _, ms := range []int64{0, 7, 40, 999, -1, 1_700_000_000_120, 1 << 50} {
		if got, want := string(AppendTime(nil, ms)), strconv.Quote(FormatTime(ms)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
