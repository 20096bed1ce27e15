package backupfile

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/fsm"
)

func TestMain(m *testing.M) {
	if err := os.Setenv("NO_PROXY", "*"); err != nil { // net/http reads it once
		panic(err)
	}
	m.Run()
}

// standIn makes a handler respond for every host, with TLS. No connection leaves the test.
func standIn(t *testing.T, handler http.Handler) {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(rand.Reader)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour),
		DNSNames: []string{
			"backups.storage.googleapis.com", "storage.googleapis.com", "s3.example.com", "backups.s3.example.com",
			"*.amazonaws.com", "*.s3.amazonaws.com", "*.s3.us-east-1.amazonaws.com", "*.us-east-1.amazonaws.com",
			"*.dualstack.us-east-1.amazonaws.com", "*.s3.dualstack.us-east-1.amazonaws.com",
		},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err = errors.Join(err, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600)); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(handler)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}
	server.StartTLS()
	t.Cleanup(server.Close)
	before := dialStore
	t.Cleanup(func() { dialStore = before })
	dialStore = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
	}
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_REGION": "", "AWS_DEFAULT_REGION": "", "AWS_ENDPOINT_URL": "", "AWS_ENDPOINT_URL_S3": "", "SSL_CERT_FILE": ca,
	} {
		t.Setenv(name, value)
	}
}

// oneObject is a store that takes one multipart upload.
type oneObject struct {
	loses     int // bytes at the end
	writeOnly bool

	mu            sync.Mutex
	parts, object []byte
	where         string
}

func (s *oneObject) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	body, _ := io.ReadAll(r.Body)
	switch query := r.URL.Query(); {
	case query.Has("uploads"):
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	case query.Has("partNumber") && r.Header.Get("Content-Md5") != "":
		s.parts = append(s.parts, body...)
		w.Header().Set("ETag", `"part"`)
	case r.Method == http.MethodPost:
		s.object, s.where = s.parts[:len(s.parts)-s.loses], r.Host+r.URL.Path
		fmt.Fprint(w, "<CompleteMultipartUploadResult><Bucket>backups</Bucket></CompleteMultipartUploadResult>")
	case r.Method == http.MethodHead && !s.writeOnly:
		w.Header().Set("Last-Modified", "Thu, 02 Jan 2020 00:00:00 GMT")
		w.Header().Set("Content-Length", fmt.Sprint(len(s.object)))
	case r.Method == http.MethodDelete:
		s.object = nil
		w.WriteHeader(http.StatusNoContent)
	default:
		w.WriteHeader(http.StatusForbidden)
	}
}

func TestBucket_Write(t *testing.T) {
	var backup bytes.Buffer
	if err := fsm.NewState().Publish().WriteBackup(&backup); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		store             *oneObject
		query, where, err string
	}{
		"Google":                 {&oneObject{}, "endpoint=storage.googleapis.com", "backups.storage.googleapis.com/a.backup", ""},
		"another store":          {&oneObject{}, "endpoint=s3.example.com", "s3.example.com/backups/a.backup", ""},
		"virtual hosts":          {&oneObject{}, "endpoint=s3.example.com&addressing=virtual", "backups.s3.example.com/a.backup", ""},
		"a key that only writes": {&oneObject{writeOnly: true}, "endpoint=s3.example.com", "s3.example.com/backups/a.backup", ""},
		"a store loses a byte":   {&oneObject{loses: 1}, "endpoint=s3.example.com", "", "the store has kept"},
	} {
		t.Run(name, func(t *testing.T) {
			standIn(t, test.store)
			s, err := OpenStore("s3://backups?region=auto&" + test.query)
			if err != nil {
				t.Fatal(err)
			}
			_, err = s.Write(t.Context(), "a.backup", func(to io.Writer) error {
				_, err := to.Write(backup.Bytes())
				return err
			})
			test.store.mu.Lock()
			defer test.store.mu.Unlock()
			switch {
			case test.err != "":
				if !strings.Contains(fmt.Sprint(err), test.err) || test.store.object != nil {
					t.Errorf("got %v, and %d bytes are left", err, len(test.store.object))
				}
			case err != nil || !bytes.Equal(test.store.object, backup.Bytes()) || test.store.where != test.where:
				t.Errorf("got %v, and %d of %d bytes at %s", err, len(test.store.object), backup.Len(), test.store.where)
			}
		})
	}
}

func TestBucket_names_the_region_to_set(t *testing.T) {
	standIn(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("location") {
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, "<Error><Code>AccessDenied</Code></Error>")
			return
		}
		w.Header().Set("X-Amz-Bucket-Region", "eu-west-1")
		w.WriteHeader(http.StatusMovedPermanently)
		fmt.Fprint(w, "<Error><Code>PermanentRedirect</Code></Error>")
	}))
	if _, err := Survey(t.Context(), "s3://backups/rooms", nil); !strings.Contains(fmt.Sprint(err), "add region=eu-west-1") {
		t.Errorf("got %v", err)
	}
}

// afterDownload fails if it is written to while the download runs.
type afterDownload struct {
	text    strings.Builder
	running bool
}

func (w *afterDownload) Write(b []byte) (int, error) {
	if w.running {
		return 0, os.ErrDeadlineExceeded
	}
	return w.text.Write(b)
}

func TestSpooled_ends_the_download_before_the_upload(t *testing.T) {
	dir := t.TempDir()
	for temporary, want := range map[string]string{dir: "a backup", filepath.Join(dir, "missing"): ""} {
		t.Setenv("TMPDIR", temporary)
		t.Setenv("TMP", temporary)
		var upload afterDownload
		err := Spooled(func(to io.Writer) error {
			upload.running = true
			defer func() { upload.running = false }()
			_, err := io.WriteString(to, "a backup")
			return err
		})(&upload)
		left, _ := os.ReadDir(dir)
		if streamed := errors.Is(err, os.ErrDeadlineExceeded); upload.text.String() != want || streamed != (want == "") || len(left) > 0 {
			t.Errorf("in %s: got %q and %v; left: %v", temporary, upload.text.String(), err, left)
		}
	}
}
