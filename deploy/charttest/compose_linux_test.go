package charttest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"conclave/internal/tier"
)

func TestCompose_restore_and_lost_majority(t *testing.T) {
	tier.Long(t)
	need(t, "ip", "openssl")
	enterWorkspace(t)
	self, _ := os.Executable()
	dir, _ := os.Getwd()
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	run(t, fmt.Sprintf("ln -s %q docker", self)+`
		mount -t tmpfs run /run
		ip link add compose up type bridge
		for i in 1 2 3; do
			ip netns add n$i
			ip link add n$i up master compose type veth peer name eth0 netns n$i
			ip -n n$i address add 10.245.0.$i/24 dev eth0
			ip -n n$i link set eth0 up
			ip -n n$i link set lo up
			echo 10.245.0.$i n$i n$i.test >> hosts
		done`)
	for _, name := range []string{"n1", "n2", "n3"} {
		openLog(t, name)
	}
	recovery := stepsOf(t, "docs/lost-majority.md", "With Compose")
	const up, down = "docker compose up -d", "docker compose down"

	t.Log("== the sample")
	run(t, stepsOf(t, "deploy/README.md", "Keys and policy")+
		"mkdir sample; cp -r conclave-access sample/access; cp repo/deploy/docker/compose.yaml sample; cd sample; "+up)
	restoreAndRecover(t, "--server 127.0.0.1:7400 --operator-key operator.key",
		"cp newest.backup sample/access; cd sample\n"+stepsOf(t, "docs/backups.md", "Restore the sample"),
		"cd sample; "+down+"; rm -r projects/*/n[12]\n"+strings.Replace(recovery, "--rm conclave", "--rm n3", 1))
	run(t, "cd sample; "+down)

	t.Log("== three machines of init")
	on := func(machines, steps string) string {
		return "for m in n[" + machines + "].test; do (cd $m\n" + steps + "\n); done\n"
	}
	run(t, "conclave init --compose --nodes n1.test,n2.test,n3.test --acme-url https://127.0.0.1:1/none\n"+on("123", up))
	restoreAndRecover(t, "--server https://localhost --ca n3.test/node/ca.crt --operator-key n3.test/operator.key",
		on("123", down+"; cp ../newest.backup .")+on("123", stepsOf(t, "docs/backups.md", "With Compose")),
		on("12", down+"; rm -r projects")+on("3", recovery)+on("12", up))
	run(t, on("123", down))
}

// restoreAndRecover checks that one script returns to newest.backup, and that another keeps what n3 has.
func restoreAndRecover(t *testing.T, flags, restore, recovery string) {
	conclave := "nsenter --net=/run/netns/n3 conclave " + flags + " "
	serves := func(value string) {
		eventually(t, "three nodes vote", prints(t, conclave+"cluster status", "1 more voter"))
		eventually(t, "the answer is "+value, prints(t, conclave+"get kept answer --json", `"value":`+value))
	}
	eventually(t, "a client writes", prints(t, conclave+"put kept answer 4242 --lasting", ""))
	run(t, "rm -f newest.backup; "+conclave+"snapshot save newest.backup; "+conclave+"put kept answer 1111")
	run(t, restore)
	serves("4242")
	run(t, conclave+"put kept answer 2222")
	serves("2222")
	run(t, recovery)
	serves("2222")
}
