package backupfile

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"conclave/fsm"
)

func TestSurvey_skips_an_archived_backup_but_not_a_forbidden_one(t *testing.T) {
	for code, skips := range map[string]bool{"InvalidObjectState": true, "AccessDenied": false} {
		store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !strings.HasSuffix(r.URL.Path, Suffix) {
				fmt.Fprint(w, "<ListBucketResult><Contents><Key>rooms/old.backup</Key></Contents></ListBucketResult>")
				return
			}
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
		}))
		t.Cleanup(store.Close)
		for name, value := range map[string]string{
			"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_REGION": "us-east-1",
			"AWS_ENDPOINT_URL_S3": store.URL, "AWS_EC2_METADATA_DISABLED": "true",
		} {
			t.Setenv(name, value)
		}
		var skipped error
		_, err := Survey(t.Context(), "s3://backups/rooms", func(err error) { skipped = err })
		if (err == nil) != skips || !strings.Contains(fmt.Sprint(errors.Join(err, skipped)), "old.backup") {
			t.Errorf("%s: got %v, and skipped %v", code, err, skipped)
		}
	}
}

func TestFind_an_unreadable_backup_blocks_only_if_it_may_be_the_newest(t *testing.T) {
	var backup bytes.Buffer
	if err := fsm.NewState().Publish().WriteBackup(&backup); err != nil {
		t.Fatal(err)
	}
	const readable = "c1/conclave-n1-20200102T000000Z.backup"
	for unreadable, blocks := range map[string]bool{
		"c1/conclave-n2-20200101T000000Z.backup": false, "c1/conclave-n2-20200103T000000Z.backup": true,
		"c2/conclave-n1-20200101T000000Z.backup": true, "c1/mine.backup": true,
	} {
		store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case strings.HasSuffix(r.URL.Path, readable):
				w.Header().Set("Last-Modified", "Thu, 02 Jan 2020 00:00:00 GMT")
				_, _ = w.Write(backup.Bytes())
			case strings.HasSuffix(r.URL.Path, Suffix):
				w.WriteHeader(http.StatusForbidden)
			default:
				fmt.Fprintf(w, "<ListBucketResult><Contents><Key>%s</Key></Contents><Contents><Key>%s</Key></Contents>"+
					"</ListBucketResult>", unreadable, readable)
			}
		}))
		t.Cleanup(store.Close)
		t.Setenv("AWS_ACCESS_KEY_ID", "key")
		t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
		t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
		found, err := Find(t.Context(), "s3://backups?region=eu-1&endpoint="+store.URL, func(error) {})
		if (err != nil) != blocks || !strings.Contains(fmt.Sprint(found.Location, err), readable) {
			t.Errorf("beside %s: got %q, %v", unreadable, found.Location, err)
		}
	}
}
