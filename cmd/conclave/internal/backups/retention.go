package backups

import (
	"fmt"
	"slices"
	"time"
)

// Retention says which backups to keep: the latest ones, and the last one of each of so many days and weeks. These are
// in UTC, and only those with a backup count, so an outage costs none.
type Retention struct{ Latest, Daily, Weekly int }

// outdated returns the backups that are not kept. Both lists have the oldest first.
func (r Retention) outdated(all []Made) []Made {
	kept := map[Made]bool{}
	keep := func(count int, period func(time.Time) string) {
		last := ""
		for _, b := range slices.Backward(all) {
			if p := period(b.At); p != last && count > 0 {
				kept[b], last, count = true, p, count-1
			}
		}
	}
	keep(r.Latest, time.Time.String)
	keep(r.Daily, func(t time.Time) string { return t.Format(time.DateOnly) })
	keep(r.Weekly, func(t time.Time) string { return fmt.Sprint(t.ISOWeek()) })
	return slices.DeleteFunc(slices.Clone(all), func(b Made) bool { return kept[b] })
}

// expendable returns all backups but the newest, in the order in which they give way to the data.
func (r Retention) expendable(all []Made) []Made {
	first := Retention{1, r.Daily, r.Weekly}.outdated(all)
	rest := slices.DeleteFunc(Retention{Latest: 1}.outdated(all), func(b Made) bool { return slices.Contains(first, b) })
	return append(first, rest...)
}
