package charttest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/goccy/go-yaml"
)

// service has the fields of a Compose service that the stand-in uses.
type service struct {
	Command     []string
	WorkingDir  string `yaml:"working_dir"`
	Environment map[string]*string
	Volumes     []string
}

// compose stands in for docker, in a directory of the workspace that has a compose.yaml. As in the image, a container
// has only the binary and its volumes. Its network namespace is named after the service, or after the machine's
// directory if there is only one service.
func compose(command string) error {
	var file struct {
		Name     string
		Services map[string]service
	}
	text, err := os.ReadFile("compose.yaml")
	if err != nil {
		return err
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		return err
	}
	script := "COMPOSE_PROJECT_NAME=" + file.Name +
		"; test ! -f .env || . ./.env; p=projects/$COMPOSE_PROJECT_NAME; mkdir -p $p\n"
	known := false
	for name, s := range file.Services {
		host := name
		if dir, _ := os.Getwd(); len(file.Services) == 1 {
			host = strings.TrimSuffix(filepath.Base(dir), ".test")
		}
		switch args, runs := strings.CutPrefix(command, "compose run --rm "+name+" "); {
		case runs:
			script += s.container(host, args) + "\n"
		case command == "compose up -d":
			if s.Command == nil {
				s.Command = []string{"serve"}
			}
			script += fmt.Sprintf("flock -nF $p/%s.lock %s >> ../%[1]s.log 2>&1 & echo $! > $p/%[1]s.pid\n",
				host, s.container(host, strings.Join(s.Command, " ")))
		case command == "compose down":
			script += fmt.Sprintf("flock -n $p/%s.lock true || kill $(cat $p/%[1]s.pid); flock -w 60 $p/%[1]s.lock true\n", host)
		default:
			continue
		}
		known = true
	}
	if !known {
		return fmt.Errorf("the stand-in does not know: docker %s", command)
	}
	cmd := exec.CommandContext(context.Background(), "sh", "-ec", script)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}

// container returns the shell command that runs the binary with some arguments.
func (s service) container(host, args string) string {
	script := "mkdir -p root; mount -t tmpfs image root; mkdir root/etc; cp ../hosts root/etc; touch root/conclave; " +
		"mount --bind ../conclave root/conclave; "
	for _, dir := range []string{"/lib", "/lib64"} { // unlike the image's binary, a developer's may be dynamically linked
		script += fmt.Sprintf("test ! -d %s || { mkdir root%[1]s; mount -r --bind %[1]s root%[1]s; }; ", dir)
	}
	for _, volume := range s.Volumes {
		parts := strings.Split(volume, ":")
		if !strings.HasPrefix(parts[0], ".") {
			parts[0] = "$p/" + parts[0]
		}
		script += fmt.Sprintf("mkdir -p %s root%s; mount --bind %[1]s root%[2]s; ", parts[0], parts[1])
	}
	script += "exec env -i CONCLAVE_DATA=/data CONCLAVE_DISK_LIMIT=5m"
	for name, value := range s.Environment {
		if value != nil {
			script += " " + name + "=" + *value
		} else if inherited, ok := os.LookupEnv(name); ok {
			script += " " + name + "=" + inherited
		}
	}
	return fmt.Sprintf(`nsenter --net=/run/netns/%s unshare --mount sh -ec "%s unshare --root root --wd /%s /conclave %s"`,
		host, script, s.WorkingDir, args)
}
