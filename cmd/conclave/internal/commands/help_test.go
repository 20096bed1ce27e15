package commands

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestRoot_the_help_has_a_task_for_every_command_and_flag(t *testing.T) {
	helpOf := func(command string) string {
		var out strings.Builder
		Run(t.Context(), append(strings.Fields(command), "--help"), nil, &out, &out)
		return out.String()
	}
	root, _ := NewRoot()
	commands, flags := helpOf(""), helpOf("serve")
	for _, cmd := range root.Commands() {
		if !cmd.Hidden && !strings.Contains(commands, "\n  "+cmd.Name()+" ") {
			t.Errorf("commandTasks lacks %s", cmd.Name())
		}
	}
	serve, _, _ := root.Find([]string{"serve"})
	serve.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && !strings.Contains(flags, "\n      --"+f.Name+" ") {
			t.Errorf("serveTasks lacks %s", f.Name)
		}
	})
	for command := range strings.SplitSeq(",serve,dev,get,put,watch,lock,locks,room list,cluster status,cluster remove", ",") {
		if !strings.Contains(helpOf(command), "Examples:\n  ") {
			t.Errorf("conclave %s has no example", command)
		}
	}
}

func TestRoot_no_help_page_shows_values_for_a_switch(t *testing.T) {
	root, _ := NewRoot()
	for _, cmd := range append(leafCommands(root), root.Commands()...) {
		path := strings.Fields(cmd.CommandPath())[1:]
		for _, args := range [][]string{append([]string{"help"}, path...), append(path, "--help")} {
			var out strings.Builder
			Run(t.Context(), args, nil, &out, &out)
			if page := out.String(); strings.Contains(page, "true|false") || !strings.Contains(page, "Usage:") {
				t.Errorf("%s:\n%s", args, page)
			}
		}
	}
}
