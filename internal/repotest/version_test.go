package repotest

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"conclave"
)

var update = flag.Bool("update", false, "write the number in VERSION into the files that repeat it")

// Package managers want the version as a literal in each manifest. In each pattern, <V> stands for it.
var versionIn = map[string][]string{
	`(?m)^  "version": "<V>"`: {
		"package.json", "sdk/cli/package.json", "sdk/client/package.json", "sdk/compat/package.json",
		"sdk/livekit/package.json", "sdk/react/package.json", "sdk/server/package.json", "sdk/testing/package.json",
		"sdk/built/packages/*/package.json",
	},
	`"@conclave/\w+": "<V>"`: {
		"sdk/compat/package.json", "sdk/demo/package.json", "sdk/livekit/package.json", "sdk/react/package.json",
		"sdk/server/package.json", "sdk/testing/package.json", "sdk/package-lock.json",
	},
	`"name": "@conclave/\w+",\s+"version": "<V>"`: {"sdk/package-lock.json"},
	`(?m)^version = "<V>"`:                        {"sdk/python/pyproject.toml"},
	`(?m)^VERSION = "<V>"`:                        {"sdk/python/src/conclave/_connection.py"},
	`agent = "swift/<V>"`:                         {"sdk/swift/Sources/Conclave/Connection.swift"},
	`"kotlin/<V>"`:                                {"sdk/kotlin/src/main/kotlin/conclave/RoomOptions.kt"},
	`conclave-client</artifactId>\s*<version><V>`: {"sdk/kotlin/pom.xml", "sdk/kotlin/README.md"},
	`conclave-client:<V>`:                         {"sdk/kotlin/README.md"},
	`'dart/<V>'`:                                  {"sdk/dart/conclave/lib/src/connection.dart"},
	`(?m)^version: <V>`:                           {"sdk/dart/*/pubspec.yaml"},
	`(?m)^(?:version|appVersion): <V>`:            {"deploy/helm/Chart.yaml"},
	`image: "conclave:<V>"`:                       {"deploy/kubernetes/conclave.yaml"},
	`agent = 'js/<V>'`:                            {"sdk/client/src/connection.ts"},
}

func TestVersion_is_in_every_package(t *testing.T) {
	t.Chdir(root)
	for pattern, globs := range versionIn {
		before, after, _ := strings.Cut(pattern, "<V>")
		re := regexp.MustCompile("(" + before + `)\d+\.\d+\.\d+(` + after + ")")
		for _, glob := range globs {
			paths, _ := filepath.Glob(glob)
			if len(paths) == 0 {
				t.Errorf("there is no %s", glob)
			}
			for _, path := range paths {
				text, err := os.ReadFile(path)
				if err != nil || !re.Match(text) {
					t.Errorf("%s has no %s: %v", path, pattern, err)
					continue
				}
				want := re.ReplaceAll(text, []byte("${1}"+conclave.Version()+"${2}"))
				switch {
				case string(want) == string(text):
				case !*update:
					t.Errorf("%s does not have the version %s: run make version", path, conclave.Version())
				default:
					if err := os.WriteFile(path, want, 0o644); err != nil {
						t.Error(err)
					}
				}
			}
		}
	}
}

func TestVersion_has_a_heading_and_releases_have_commits(t *testing.T) {
	t.Chdir(root)
	changes, err := os.ReadFile("CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(changes), "\n## "+conclave.Version()) {
		t.Errorf("CHANGELOG.md has no heading for %s", conclave.Version())
	}
	for name, want := range map[string]string{
		"0.1.0": "3b41128", "0.2.0": "41fff5e", "0.3.0": "bc2f171", "0.4.0": "08240aa", "0.5.0": "ca49010",
		"0.6.0": "e2a427a",
		"a/b":   "a/b",
	} {
		got, err := exec.CommandContext(t.Context(), "sh", ".ci/commit-of", name).Output()
		if err != nil || strings.TrimSpace(string(got)) != want {
			t.Errorf("the commit of %s is %q, want %s: %v", name, got, want, err)
		}
	}
}
