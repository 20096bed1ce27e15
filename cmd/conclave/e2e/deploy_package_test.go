package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// The package's scripts run on a temporary folder. Programs that would change this machine only print their arguments.
func TestDeploy_the_package(t *testing.T) {
	tier.Long(t)
	tier.OnlyGo(t)
	t.Parallel()
	if _, err := os.Stat("/etc/debian_version"); err != nil {
		t.Skip("this test needs Debian's tools")
	}
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("this test needs dpkg-deb")
	}
	dir := t.TempDir()
	shell := func(script string) string {
		t.Helper()
		sh := exec.Command("sh", "-ec", script)
		sh.Env = append(os.Environ(), "DPKG_ROOT="+filepath.Join(dir, "root"), "dir="+dir)
		out, err := sh.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	shell(`../../../deploy/package.sh 1.0.0 linux/amd64 /bin/true "$dir"; cd "$dir"
		dpkg-deb -R conclave_1.0.0_amd64.deb root; tar -xf conclave-1.0.0-linux-amd64.tar.gz
		mkdir -p bin root/run/systemd/system root/etc/conclave/certs root/var/lib/conclave
		printf '#!/bin/sh\nif [ $1 = list-units ]; then echo conclave@n1.service loaded; else echo "$@"; fi' >bin/systemctl
		chmod +x bin/systemctl; ln -s /bin/true bin/useradd; ln -s /bin/true bin/install
		cd root/etc/conclave; touch n1.env n1.pem ca.crt certs/ca.key certs/ca.crt certs/n2.pem ../../var/lib/conclave/log
		ln -s ../../var/lib/conclave data`)
	for _, step := range []struct{ script, want string }{
		{`cd ../*-amd64; ./conclave; test -f LICENSE; test -f deploy/systemd/conclave@.service`, `^$`},
		{`test -f ".$(sed -n 's|^Documentation=file://||p' lib/systemd/system/*)"`, `^$`},
		{`cd usr/share/doc/conclave; ls docs/lost-majority.md deploy/*/alerts.yaml deploy/grafana/*`, `conclave.json`},
		{`ls usr/share/doc/conclave/docs/reference/commands.md ../*-amd64/docs/reference/http.md`, `commands.md`},
		{`DEBIAN/prerm upgrade 2; DEBIAN/prerm failed-upgrade 1; DEBIAN/postrm upgrade 2`, `^$`},
		{`DEBIAN/postinst configure 1`, `^daemon-reload\nThe nodes .*\n.*\n  systemctl restart conclave@n1.service$`},
		{`DEBIAN/prerm remove`, `^stop conclave@\*.service\n.* disable conclave@.service$`},
		{
			`mkdir -p etc/systemd/system; ln -s /srv/a/conclave.service etc/systemd/system; DEBIAN/prerm remove; rm -r etc/systemd`,
			`\nstop conclave.service\n.* disable conclave.service$`,
		},
		{`DEBIAN/postrm remove; test -f etc/conclave/n1.pem`, `^daemon-reload$`},
		{`DEBIAN/postrm purge`, `^Kept .*certs/ca.key.*\n.*/var/lib/conclave`},
		{`find etc var ! -type d | sort`, `^.*certs/ca.crt\n.*certs/ca.key\nvar/lib/conclave/log$`},
		{`rm etc/conclave/certs/ca.key; DEBIAN/postrm purge; test ! -e etc/conclave; DEBIAN/postrm purge`, `^The nodes`},
	} {
		out := strings.TrimSpace(shell(`cd "$DPKG_ROOT"; PATH="$dir/bin:$PATH"; ` + step.script))
		if !regexp.MustCompile(step.want).MatchString(out) {
			t.Errorf("%s printed %q, want %s", step.script, out, step.want)
		}
	}
}
