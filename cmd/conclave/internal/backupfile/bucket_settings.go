package backupfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/usertext"
)

// silenceLimit is how long a connection to a store may make no progress.
const silenceLimit = 30 * time.Second

// dialStore connects to a store. Tests replace it.
var dialStore = (&net.Dialer{Timeout: silenceLimit / 3}).DialContext

// addressing says whether the bucket is named in the host or in the path. By default, the client knows which stores
// want the former.
var addressing = map[string]minio.BucketLookupType{
	"": minio.BucketLookupAuto, "virtual": minio.BucketLookupDNS, "path": minio.BucketLookupPath,
}

// ErrNoCredentials means that a URL is valid, but the environment has no credentials for it.
var ErrNoCredentials = errors.New("object storage needs credentials")

// openBucket reads s3://BUCKET/PREFIX?endpoint=URL&region=NAME&addressing=STYLE, and the AWS_* variables. Its errors
// do not repeat the URL, because somebody may have put a secret there.
func openBucket(location string) (Store, error) {
	u, err := url.Parse(location)
	if err != nil || strings.ContainsAny(location, "@#") || s3utils.CheckValidBucketNameStrict(u.Host) != nil ||
		u.Port() != "" {
		return nil, cli.Usagef("want s3://BUCKET/PREFIX, optionally with ?endpoint=URL&region=NAME; the credentials " +
			"belong in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	query, err := url.ParseQuery(u.RawQuery)
	address := cmp.Or(query.Get("endpoint"), variable("AWS_ENDPOINT_URL_S3"), variable("AWS_ENDPOINT_URL"))
	region := cmp.Or(query.Get("region"), variable("AWS_REGION"), variable("AWS_DEFAULT_REGION"))
	lookup, ok := addressing[query.Get("addressing")]
	if !ok {
		return nil, cli.Usagef("the parameter addressing of an s3:// URL must be virtual or path")
	}
	query.Del("addressing")
	query.Del("endpoint")
	query.Del("region")
	if err != nil || len(query) > 0 {
		return nil, cli.Usagef("an s3:// URL takes only the parameters endpoint, region and addressing")
	}
	client, err := newClient(address, region, lookup)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	return &bucket{client, *u}, nil
}

// variable leaves out what env files add to a value: a shell keeps a carriage return, and kubectl keeps quotes.
func variable(name string) string { return usertext.Unquote(os.Getenv(name)) }

// newClient returns a client of the store at an address, or of Amazon S3 if that is empty.
func newClient(address, region string, lookup minio.BucketLookupType) (*minio.Client, error) {
	// The client would replace any name of Amazon's with the dual-stack one, which misses a VPC's private endpoint.
	dualStack := address == "" || strings.Contains(address, "dualstack")
	address = cmp.Or(address, "s3.amazonaws.com")
	if !strings.Contains(address, "://") {
		address = "https://" + address
	}
	endpoint, err := url.Parse(strings.TrimSuffix(address, "/"))
	if err != nil || endpoint.User != nil || endpoint.Path != "" || endpoint.Scheme != "http" && endpoint.Scheme != "https" {
		return nil, errors.New("the store's endpoint must be a URL without a path, such as https://s3.example.com")
	}
	keys, err := findCredentials()
	if err != nil {
		return nil, err
	}
	secure := endpoint.Scheme == "https"
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dialStore(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return impatientConn{conn}, nil
	}
	client, err := minio.New(endpoint.Host, &minio.Options{
		Creds: keys, Secure: secure, Region: region, BucketLookup: lookup, Transport: transport, MaxRetries: 3,
	})
	if err == nil {
		client.SetS3EnableDualstack(dualStack)
	}
	return client, err
}

// findCredentials asks the instance's metadata service only if it is told to. Elsewhere, that address is silent or
// somebody else's, and a forgotten variable would look like a store that hangs.
func findCredentials() (*credentials.Credentials, error) {
	id := cmp.Or(variable("AWS_ACCESS_KEY_ID"), variable("AWS_ACCESS_KEY"))
	if secret := cmp.Or(variable("AWS_SECRET_ACCESS_KEY"), variable("AWS_SECRET_KEY")); id != "" && secret != "" {
		return credentials.NewStaticV4(id, secret, variable("AWS_SESSION_TOKEN")), nil
	}
	keys := credentials.NewFileAWSCredentials("", "")
	if v, err := keys.GetWithContext(nil); err == nil && v.AccessKeyID != "" && v.SecretAccessKey != "" {
		return keys, nil
	}
	const metadata = "AWS_EC2_METADATA_DISABLED"
	if variable(metadata) == "false" || variable("AWS_WEB_IDENTITY_TOKEN_FILE") != "" ||
		variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "" || variable("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "" {
		return credentials.NewIAM(""), nil
	}
	return nil, fmt.Errorf("%w: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "+
		"%s=false to use the role of an EC2 instance", ErrNoCredentials, metadata)
}

// impatientConn fails after silenceLimit without traffic. A limit on the whole transfer would refuse large backups.
type impatientConn struct{ net.Conn }

func (c impatientConn) Read(b []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(silenceLimit)) // the read reports a closed connection
	return c.Conn.Read(b)
}

func (c impatientConn) Write(b []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(silenceLimit))
	return c.Conn.Write(b)
}
