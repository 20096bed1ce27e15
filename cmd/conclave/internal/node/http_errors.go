package node

import (
	"context"
	"log/slog"
	"strings"

	"golang.org/x/time/rate"
)

// httpErrors logs what http.Server reports. Most handshakes that fail are of no interest: anybody can connect and say
// anything. The log warns of a certificate that clients refuse because it has expired.
type httpErrors struct {
	log    *slog.Logger
	oldTLS *rate.Sometimes
}

func (e httpErrors) Write(line []byte) (int, error) {
	level, text := slog.LevelWarn, strings.TrimSpace(string(line))
	if strings.Contains(text, "TLS handshake error") {
		level = slog.LevelDebug
	}
	if strings.Contains(text, "unsupported versions: [303") { // 1.2; a proxy tells its clients only 502
		e.oldTLS.Do(func() {
			e.log.Warn("a proxy or client is refused because it speaks TLS 1.2: "+
				"give nginx \"proxy_ssl_protocols TLSv1.3\", or start this node with --tls-min 1.2", "error", text)
		})
	}
	e.log.Log(context.Background(), level, text)
	return len(line), nil
}
