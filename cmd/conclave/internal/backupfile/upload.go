package backupfile

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // S3's checksum against damage in transit
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"conclave/fsm"
)

// partSize is the memory of an upload. A store accepts 10,000 parts, which is far more than a node can hold.
const partSize = 8 << 20

// errAbandoned ends an upload. The cause itself might be io.ErrUnexpectedEOF, which would look like the end.
var errAbandoned = errors.New("the upload was abandoned")

// Write verifies the backup on its way to the store, and completes the upload only if it is whole.
func (b *bucket) Write(ctx context.Context, name string, write func(io.Writer) error) (fsm.BackupInfo, error) {
	source, sink := io.Pipe()
	body, upload := io.Pipe()
	wrote, uploaded := make(chan error, 1), make(chan error, 1)
	go func() {
		err := write(sink)
		sink.CloseWithError(err)
		wrote <- err
	}()
	go func() {
		err := b.upload(ctx, b.key(name), body)
		body.CloseWithError(errAbandoned)
		uploaded <- err
	}()
	info, err := fsm.CheckAnyBackup(io.TeeReader(source, upload))
	source.CloseWithError(errAbandoned)
	if cause := <-wrote; !errors.Is(cause, errAbandoned) {
		err = cmp.Or(cause, err)
	}
	if err != nil {
		upload.CloseWithError(errAbandoned)
	}
	_ = upload.Close() // a pipe keeps its first error
	if cause := <-uploaded; cause != nil && !errors.Is(cause, errAbandoned) {
		err = b.explain("upload to", cause)
	}
	return info, err
}

// upload makes a multipart upload. The client's own PutObject refuses an unknown size at Google's endpoint.
func (b *bucket) upload(ctx context.Context, key string, body io.Reader) error {
	core := minio.Core{Client: b.client}
	id, err := core.NewMultipartUpload(ctx, b.url.Host, key, minio.PutObjectOptions{})
	if err != nil {
		return err
	}
	parts, size, err := b.uploadParts(ctx, key, id, body)
	if err == nil {
		_, err = core.CompleteMultipartUpload(ctx, b.url.Host, key, id, parts, minio.PutObjectOptions{})
	}
	if err != nil {
		late, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = core.AbortMultipartUpload(late, b.url.Host, key, id) // see RemoveUnfinished
		return err
	}
	return b.checkSize(ctx, key, size)
}

func (b *bucket) uploadParts(
	ctx context.Context, key, id string, body io.Reader,
) (parts []minio.CompletePart, size int64, err error) {
	buffer := make([]byte, partSize)
	for {
		n, err := io.ReadFull(body, buffer)
		if errors.Is(err, io.EOF) {
			return parts, size, nil
		}
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			return nil, 0, err
		}
		sum := md5.Sum(buffer[:n]) //nolint:gosec // see the import
		part, err := minio.Core{Client: b.client}.PutObjectPart(ctx, b.url.Host, key, id, len(parts)+1,
			bytes.NewReader(buffer[:n]), int64(n),
			minio.PutObjectPartOptions{Md5Base64: base64.StdEncoding.EncodeToString(sum[:])})
		if err != nil {
			return nil, 0, err
		}
		parts = append(parts, minio.CompletePart{PartNumber: len(parts) + 1, ETag: part.ETag})
		size += int64(n)
	}
}

// checkSize compares an object with what was sent, and deletes it if they differ. Credentials that can only write have
// to rely on the checksums of the parts.
func (b *bucket) checkSize(ctx context.Context, key string, sent int64) error {
	stored, err := b.client.StatObject(ctx, b.url.Host, key, minio.StatObjectOptions{})
	if minio.ToErrorResponse(err).StatusCode == http.StatusForbidden {
		return nil
	}
	if err != nil || stored.Size == sent {
		return err
	}
	_ = b.client.RemoveObject(ctx, b.url.Host, key, minio.RemoveObjectOptions{}) // a restore would skip it as damaged
	return fmt.Errorf("the store has kept %d of %d bytes", stored.Size, sent)
}
