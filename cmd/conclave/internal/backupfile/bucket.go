package backupfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7"

	"conclave/cmd/conclave/internal/cli"
)

// bucket is a prefix in S3 or a compatible store. Each cluster has a prefix of its own below it, so two clusters never
// write the same object.
type bucket struct {
	client *minio.Client
	url    url.URL // the host is the bucket
}

func (b *bucket) key(name string) string {
	return strings.TrimPrefix(path.Join("/", b.url.Path, name), "/")
}

func (b *bucket) Locate(name string) string {
	u := b.url
	u.Path = "/" + b.key(name)
	return u.String()
}

func (*bucket) PlaceOf(cluster string) string { return cluster + "/" }

func (b *bucket) List(ctx context.Context) (all []Backup, err error) {
	prefix := strings.TrimPrefix(b.key("")+"/", "/")
	for o := range b.client.ListObjectsIter(ctx, b.url.Host, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		if o.Err != nil {
			return nil, b.explain("list", o.Err)
		}
		// What lies deeper belongs to somebody who has a longer prefix.
		if name := strings.TrimPrefix(o.Key, prefix); strings.HasSuffix(name, Suffix) && strings.Count(name, "/") <= 1 {
			all = append(all, Backup{name, o.Size})
		}
	}
	return all, ctx.Err()
}

var errArchived = errors.New("the store has archived it, so it cannot be read until you retrieve it there")

func (b *bucket) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.url.Host, b.key(name), minio.GetObjectOptions{})
	if minio.ToErrorResponse(err).Code == "InvalidObjectState" {
		return nil, cli.Usagef("%s: %w", b.Locate(name), errArchived)
	}
	return body, b.explain(strings.TrimSpace("read "+name)+" from", err)
}

func (b *bucket) Remove(ctx context.Context, name string) error {
	return b.explain("delete from", b.client.RemoveObject(ctx, b.url.Host, b.key(name), minio.RemoveObjectOptions{}))
}

// RemoveUnfinished never fails. The parts of an upload are not visible, and not every store or policy lets us list them.
func (b *bucket) RemoveUnfinished(ctx context.Context, prefix string) error {
	for u := range b.client.ListIncompleteUploads(ctx, b.url.Host, b.key(prefix), true) {
		if u.Err == nil && len(u.Key) == len(b.key(prefix)+TimeLayout+Suffix) {
			_ = minio.Core{Client: b.client}.AbortMultipartUpload(ctx, b.url.Host, u.Key, u.UploadID)
		}
	}
	return nil
}

var regionName = regexp.MustCompile(`^[a-z0-9-]{1,30}$`)

func isAboutRegion(code string) bool {
	return code == minio.AuthorizationHeaderMalformed || code == minio.InvalidRegion ||
		code == "IllegalLocationConstraintException"
}

// explain leaves out the store's own message and the request's URL. The former may quote the credentials.
func (b *bucket) explain(doing string, err error) error {
	if err == nil {
		return nil
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	r, responded := errors.AsType[minio.ErrorResponse](err)
	if responded {
		err = fmt.Errorf("the store responds with %d %.40q", r.StatusCode, r.Code)
	}
	err = fmt.Errorf("%s %s: %w", doing, b.Locate(""), err)
	switch r.StatusCode {
	case http.StatusMovedPermanently, http.StatusTemporaryRedirect, http.StatusBadRequest:
		if regionName.MatchString(r.Region) && (r.StatusCode != http.StatusBadRequest || isAboutRegion(r.Code)) {
			return cli.Usagef("%w: the bucket is in another region: add region=%s to the URL, or set AWS_REGION=%[2]s",
				err, r.Region)
		}
		if r.StatusCode == http.StatusMovedPermanently {
			return cli.Usagef("%w: add the bucket's region to the URL as region=NAME, or set AWS_REGION", err)
		}
	case http.StatusUnauthorized, http.StatusForbidden:
		return cli.Usagef("%w: check the credentials, their permissions and this machine's clock", err)
	case http.StatusNotFound:
		if r.Code == minio.NoSuchKey {
			return cli.Usagef("%w: %w", err, fs.ErrNotExist)
		}
		return &cli.UsageError{Err: err}
	}
	return err
}
