package e2e

import (
	"regexp"
	"strconv"
)

// metricOf returns a metric without labels, or -1 if the node does not report it.
func metricOf(n *testNode, name string) float64 { return metricAt(n.url(), name) }

func metricAt(url, name string) float64 {
	m := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindStringSubmatch(bodyOf(url + "/metrics"))
	if m == nil {
		return -1
	}
	value, _ := strconv.ParseFloat(m[1], 64)
	return value
}
