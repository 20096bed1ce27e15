package charttest

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// TestContainers runs the image and both Compose files in Podman, with the manual's commands.
func TestContainers(t *testing.T) {
	tier.Long(t)
	need(t, "ip", "openssl", "podman", "buildah", "docker-compose")
	enterWorkspace(t)
	startPodman(t)
	recovery := stepsOf(t, "docs/lost-majority.md", "With Compose")
	drill := stepsOf(t, "docs/backups.md", "Practise a restore")

	t.Run("the sample", func(t *testing.T) {
		p := newProject(t, "deploy/docker", "n3", "--server 127.0.0.1:7402 --operator-key operator.key")
		run(t, stepsOf(t, "deploy/README.md", "Keys and policy")+
			"mkdir -p deploy/docker; cp repo/deploy/docker/compose.yaml deploy/docker")
		p.run(lowerLimits)
		run(t, strings.Replace(stepsOf(t, "deploy/README.md", "Docker"), " --build", "", 1))
		p.backUp()
		p.crash()
		run(t, "install -o 65532 newest.backup deploy/docker/access")
		p.drill(strings.NewReplacer("exec conclave", "exec n3", "/data/backups", "/access/newest.backup").Replace(drill))
		p.restore(stepsOf(t, "docs/backups.md", "Restore the sample"))
		p.run(". ./.env; docker compose down; podman volume rm ${COMPOSE_PROJECT_NAME}_n1 ${COMPOSE_PROJECT_NAME}_n2")
		p.recover(strings.Replace(recovery, "--rm conclave", "--rm n3", 1))
		eventually(t, "three nodes vote", prints(t, p.client+"cluster status", "1 more voter"))
	})

	t.Run("one node of init", func(t *testing.T) {
		p := newProject(t, "rooms.test", "conclave",
			"--server https://127.0.0.1 --ca rooms.test/node/ca.crt --operator-key rooms.test/operator.key")
		run(t, "conclave init --compose --domain rooms.test --acme-url https://127.0.0.1:1/none")
		p.run(lowerLimits + "; docker compose up -d")
		p.backUp()
		p.crash()
		p.run("docker compose down; cp ../newest.backup .")
		p.restore(stepsOf(t, "docs/backups.md", "With Compose"))
		eventually(t, "the node has written a backup", prints(t, p.inside("snapshot list /data/backups"), ".backup"))
		p.drill(drill)
		p.recover(recovery)
	})
}

// lowerLimits edits a Compose file, because a container cannot have higher limits than this process.
const lowerLimits = `sed -i 's/{nofile: 262144}/{nofile: 4096, nproc: 4096}/
	s/nofile: 262144/nofile: 4096\n    nproc: 4096/' compose.yaml`

// startPodman builds the image, and serves Docker's API on a socket in the tests' own /run.
func startPodman(t *testing.T) {
	dir, _ := os.Getwd()
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("CONTAINERS_CONF", dir+"/containers.conf")
	t.Setenv("CONTAINERS_STORAGE_CONF", dir+"/storage.conf")
	t.Setenv("DOCKER_CONFIG", dir+"/docker-config")
	t.Setenv("DOCKER_HOST", "unix:///run/charttest.sock")
	t.Setenv("CONCLAVE_SERVER", "127.0.0.1:7400")
	run(t, "repo/deploy/charttest/testdata/podman.sh")
	background(t, "podman system service --time 0 "+os.Getenv("DOCKER_HOST"))
	eventually(t, "Podman serves", prints(t, "docker compose ls", "NAME"))
}

// project is a directory with a Compose file, and the one of its services that the test looks at.
type project struct {
	t            *testing.T
	dir, service string
	client       string // the beginning of an operator's command
}

func newProject(t *testing.T, dir, service, flags string) project {
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		script := "cd " + dir + " && docker compose logs --tail 20; docker compose down -t 0"
		if out, err := exec.CommandContext(ctx, "sh", "-c", script).CombinedOutput(); err != nil || t.Failed() {
			t.Errorf("%s: %v\n%s", script, err, out)
		}
	})
	return project{t, dir, service, "conclave " + flags + " "}
}

func (p project) run(script string) string { return run(p.t, "cd "+p.dir+"\n"+script) }

// inside returns the command that runs the binary in the service's container.
func (p project) inside(args string) string {
	return "cd " + p.dir + "; docker compose exec " + p.service + " /conclave " + args
}

func (p project) container() string { return p.run("docker compose ps -aq " + p.service) }

// serves runs the health check, which Podman does not do by itself without systemd, and reads a key.
func (p project) serves(value string) {
	eventually(p.t, "the container is healthy", prints(p.t, "podman healthcheck run "+p.container(), ""))
	eventually(p.t, "the answer is "+value, prints(p.t, p.client+"get kept answer --json", `"value":`+value))
}

// backUp saves the answer 4242 in newest.backup, and then changes it.
func (p project) backUp() {
	eventually(p.t, "a client writes", prints(p.t, p.client+"put kept answer 4242 --lasting", ""))
	run(p.t, "rm -f newest.backup; "+p.client+"snapshot save newest.backup; "+p.client+"put kept answer 1111")
	p.serves("1111")
}

// crash signals the process itself, because the runtime does not restart a container that it was told to kill.
func (p project) crash() {
	inspect := "podman inspect " + p.container() + " --format "
	run(p.t, "pid=$("+inspect+"{{.State.Pid}}); test $pid -gt 1; kill -QUIT $pid")
	eventually(p.t, "the container is restarted", prints(p.t, inspect+"{{.RestartCount}}", "1"))
	p.serves("1111")
	p.run("docker compose logs " + p.service + " 2>&1 | grep -c 'goroutine 1 '")
}

// drill leaves the copy running until its container ends.
func (p project) drill(steps string) {
	p.run("(" + steps + ") > drill.log 2>&1 &")
	eventually(p.t, "the copy has the room", prints(p.t,
		p.inside("get kept answer --json --server 127.0.0.1:7490 --token $(sed -n 's/.*CONCLAVE_TOKEN=//p' drill.log)"),
		`"value":`))
}

func (p project) restore(steps string) {
	p.run(steps)
	p.serves("4242")
	run(p.t, p.client+"put kept answer 2222")
	p.serves("2222")
}

func (p project) recover(steps string) {
	p.run(steps)
	p.serves("2222")
}
