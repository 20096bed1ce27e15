package e2e

import (
	"io"
	"net/http"
	"regexp"
	"strconv"
)

// metricOf returns a metric without labels, or -1 if the node does not report it.
func metricOf(n *testNode, name string) float64 { return metricAt(n.url(), name) }

func metricAt(url, name string) float64 { return metricIn(bodyOf(url+"/metrics"), name) }

// adminMetric reads a metric at the admin port, with the node's token.
func (n *testNode) adminMetric(name string) float64 {
	token, err := n.token(n.t.Context())
	noError(n.t, err)
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, n.admin+"/metrics", nil)
	noError(n.t, err)
	req.Header.Set("Authorization", "Bearer "+token)
	res, err := (&http.Client{Timeout: patience}).Do(req)
	if err != nil {
		return -1
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusUnauthorized {
		n.t.Errorf("%s refuses the token", n.id)
	}
	body, _ := io.ReadAll(res.Body) // a metric that is cut off is missing
	return metricIn(string(body), name)
}

func metricIn(metrics, name string) float64 {
	m := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindStringSubmatch(metrics)
	if m == nil {
		return -1
	}
	value, _ := strconv.ParseFloat(m[1], 64)
	return value
}
