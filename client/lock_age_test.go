package client

import (
	"reflect"
	"testing"
	"time"
)

func TestRequestAge_survives_sleep_and_a_clock_that_is_set_back(t *testing.T) {
	// Package time has no function that moves only the monotonic reading.
	skew := func(at time.Time, by time.Duration) time.Time {
		*(*time.Duration)(reflect.ValueOf(&at).Elem().FieldByName("ext").Addr().UnsafePointer()) += by
		return at
	}
	for name, sent := range map[string]time.Time{
		"sleep":    skew(time.Now().Add(-time.Hour), time.Hour),
		"set back": skew(time.Now(), -time.Hour),
	} {
		if age := requestAge(sent); age.Round(time.Hour) != time.Hour {
			t.Errorf("%s: the age is %v, want an hour", name, age)
		}
	}
}
