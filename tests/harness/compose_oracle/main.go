// Loads Compose files with Docker Compose's own library, and prints the resulting projects.
//
// Reads one JSON request per line from stdin, and writes one JSON response per line to stdout:
//
//	{"directory": "/x/shop", "files": ["/x/shop/compose.yaml"], "environment": {"TAG": "1"}}
//	{"project": {"name": "shop", "services": ...}}   or   {"error": "..."}
//
// record.py in this directory runs this program.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/sirupsen/logrus"
)

type question struct {
	Files       []string          `json:"files"`
	Directory   string            `json:"directory"`
	Name        string            `json:"project_name"`
	Profiles    []string          `json:"profiles"`
	Environment map[string]string `json:"environment"`
	EnvFiles    []string          `json:"env_files"`
}

type answer struct {
	Project json.RawMessage `json:"project,omitempty"`
	Error   string          `json:"error,omitempty"`
}

func main() {
	logrus.SetOutput(io.Discard)
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<24)
	out := json.NewEncoder(os.Stdout)
	for lines.Scan() {
		var asked question
		if err := json.Unmarshal(lines.Bytes(), &asked); err != nil {
			panic(err)
		}
		project, err := load(asked)
		if err != nil {
			_ = out.Encode(answer{Error: err.Error()})
			continue
		}
		_ = out.Encode(answer{Project: project})
	}
}

func load(asked question) (json.RawMessage, error) {
	given := []string{}
	for name, value := range asked.Environment {
		given = append(given, name+"="+value)
	}
	options := []cli.ProjectOptionsFn{
		cli.WithName(asked.Name),
		cli.WithEnv(given),
		cli.WithEnvFiles(asked.EnvFiles...),
		cli.WithDotEnv,
		cli.WithConfigFileEnv,
		cli.WithDefaultConfigPath,
		// Docker Compose repeats this step once the files have determined the project directory.
		cli.WithEnvFiles(asked.EnvFiles...),
		cli.WithDotEnv,
		cli.WithDefaultProfiles(asked.Profiles...),
		cli.WithDiscardEnvFile,
		cli.WithoutUnnecessaryResources,
	}
	if len(asked.Files) == 0 {
		if err := os.Chdir(asked.Directory); err != nil {
			return nil, err
		}
	} else if asked.Directory != "" && asked.Directory != filepath.Dir(asked.Files[0]) {
		options = append([]cli.ProjectOptionsFn{cli.WithWorkingDirectory(asked.Directory)}, options...)
	}
	prepared, err := cli.NewProjectOptions(asked.Files, options...)
	if err != nil {
		return nil, err
	}
	project, err := prepared.LoadProject(context.Background())
	if err != nil {
		return nil, err
	}
	return project.WithoutUnresolvedOptionalDependencies().MarshalJSON()
}
