package e2e

import (
	"strings"
	"testing"

	"conclave/internal/tier"
)

func TestProduction_a_server_whose_unit_reads_no_credentials_gets_a_bucket(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	t.Parallel()
	_, start, _ := strings.Cut(oneServerPage(t, "Start the server"), "\n")
	inWorld(t, "install_conclave\n"+start+`
await public rooms.example.com /readyz
cd /srv/rooms.example.com
sed -i /^EnvironmentFile/d conclave.service /etc/systemd/system/conclave.service # as 0.5.0 has written it
systemctl daemon-reload

mkdir -p "$WORK/store/my-bucket"
echo '<ListBucketResult></ListBucketResult>' >"$WORK/store/my-bucket/index.html"
python3 -m http.server 9000 --bind 192.0.2.1 --directory "$WORK/store" >"$WORK/store.log" 2>&1 &
await curl -sf http://192.0.2.1:9000/
printf '%s\n' AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret AWS_REGION=eu-1 AWS_EC2_METADATA_DISABLED=true \
  AWS_ENDPOINT_URL=http://192.0.2.1:9000 >backups.env
sed -i 's|^backup-dir:.*|backup-dir: "s3://my-bucket/rooms"|' node/conclave.yaml
`+manualStep(t, "one-server", "Copy backups off the machine", 0)+`
await public rooms.example.com /readyz
await grep 'POST /my-bucket/rooms/.*uploads' "$WORK/store.log"
`)
}
