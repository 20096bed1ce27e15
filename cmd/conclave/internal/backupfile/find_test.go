package backupfile

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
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
