package charttest

import (
	"regexp"
	"strings"
	"testing"
)

// stepsOf returns the first shell block after a heading of a page.
func stepsOf(t *testing.T, page, heading string) string {
	return regexp.MustCompile("(?s)## " + heading + "\n.*?```sh\n(.*?)```").FindStringSubmatch(read(t, "repo/"+page))[1]
}

// inlineOf returns the first code span that begins with a text, after a heading of a page.
func inlineOf(t *testing.T, page, heading, begins string) string {
	t.Helper()
	span := regexp.MustCompile("(?s)## " + heading + "\n.*?`(" + regexp.QuoteMeta(begins) + "[^`]*)`")
	found := span.FindStringSubmatch(read(t, "repo/"+page))
	if found == nil {
		t.Fatalf("%s has no %q under %q", page, begins, heading)
	}
	return found[1]
}

// surviveDisasters runs the manual's steps on a release whose room "kept" has the answer 4242.
func surviveDisasters(t *testing.T) {
	need(t, "weed", "curl")
	run(t, `rmdir deploy; ln -s repo/deploy .
		printf '%s\n' AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret AWS_EC2_METADATA_DISABLED=true \
			AWS_ENDPOINT_URL=http://10.244.0.1:9000 > backups.env
		kubectl create secret generic conclave-backups -n conclave --from-env-file backups.env`)
	withStore := "env " + strings.Join(strings.Fields(read(t, "backups.env")), " ") + " "
	background(t, withStore+"WEED="+run(t, "command -v weed")+
		" repo/cmd/conclave/e2e/testdata/production/bin/object-store store 10.244.0.1 9000")
	write := func(value string) {
		eventually(t, "a client writes", prints(t, asClient+"put kept answer "+value+" --lasting"+withToken, ""))
	}
	serves := func(value string) {
		awaitRollout(t, 3)
		awaitVoters(t, 3)
		eventually(t, "the answer is "+value, prints(t, asClient+"get kept answer --json"+withToken, `"value":`+value))
	}
	restore := stepsOf(t, "docs/backups.md", "With Helm")

	t.Log("== restore from the first pod's volume, and send backups to a bucket from then on")
	run(t, asOperator+"snapshot save volumes/conclave-0/data/backups/newest.backup")
	write("1111")
	run(t, strings.NewReplacer("=3", "=1", "s3://my-bucket/rooms", "/data/backups").Replace(restore))
	awaitRollout(t, 1)
	eventually(t, "the bucket exists", prints(t, // 409 if it is there already
		"curl -sS --noproxy '*' -w ' %{http_code}' -X POST 10.244.0.1:9006/buckets/my-bucket/ | grep -E ' (201|409)$'", ""))
	run(t, upgrade+"replicas=3,bootstrapExpect=3,backups.restore=,backups.url=s3://my-bucket/rooms")
	serves("4242")

	t.Log("== restore from the bucket")
	eventually(t, "it has a backup", prints(t, withStore+"./conclave snapshot inspect s3://my-bucket/rooms", "conclave-"))
	write("2222")
	run(t, restore)
	serves("4242")
	run(t, "test -s volumes/conclave-0/data/node/raft.db")
	eventually(t, "a return to the old data is refused", prints(t, "! "+upgrade+"dataDirectory=node", "keep that"))

	t.Log("== restore a file that was saved outside the cluster")
	write("5555")
	run(t, standIns+stepsOf(t, readme, "Save a backup outside the cluster"))
	write("6666")
	run(t, "curl -fsS --noproxy '*' -T rooms.backup 10.244.0.1:9006/buckets/my-bucket/rooms.backup")
	run(t, strings.Replace(restore, "backups.restore=s3://my-bucket/rooms",
		inlineOf(t, "docs/backups.md", "With Helm", "backups.restore=s3:"), 1))
	serves("5555")

	t.Log("== lose two volumes")
	write("3333")
	const stopped = "--timeout 20m\n"
	run(t, strings.Replace(stepsOf(t, "docs/lost-majority.md", "With Helm"),
		stopped, stopped+"rm -r volumes/conclave-0 volumes/conclave-1\n", 1))
	serves("3333")
}
