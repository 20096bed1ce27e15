package backupfile

import "testing"

func TestOpenStore_takes_variables_as_env_files_leave_them(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key\r")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "'secret'\n")
	t.Setenv("AWS_ENDPOINT_URL_S3", "'http://127.0.0.1:1'\r")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	if _, err := OpenStore("s3://bucket/rooms"); err != nil {
		t.Fatal(err)
	}
	keys, _ := findCredentials()
	if got, err := keys.GetWithContext(nil); err != nil || got.AccessKeyID != "key" || got.SecretAccessKey != "secret" {
		t.Errorf("got %+v, %v", got, err)
	}
}
