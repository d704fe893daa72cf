package api

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
)

// Metadata holds the fields that objects of all kinds have.
type Metadata struct {
	Version  int64  `json:"expected_version"`
	Owner    string `json:"owner"`
	Removing bool   `json:"removing"`
	Status   any    `json:"status"`
	// CreatedAt tells apart objects that have had the same name. Release 0.3.0 omits it for some kinds.
	CreatedAt string `json:"created_at"`
}

// Applied is the response to a write or its dry run.
type Applied struct {
	Changed bool  `json:"changed"`
	Version int64 `json:"version"`
	Changes []struct {
		Path string `json:"path"`
	} `json:"changes"`
	// After is the resulting manifest, with default values.
	After    map[string]any `json:"after"`
	Plan     []string       `json:"plan"`
	Warnings []string       `json:"warnings"`
	// Rollout is the ID of the rollout of a service that the write started or found in progress.
	Rollout string `json:"rollout"`
	// Rollouts holds the IDs of the rollouts that a secret or config started, by service.
	Rollouts map[string]string `json:"rollouts"`
}

// Paths returns the paths of the changed fields, such as `ports[0].target`.
func (a Applied) Paths() []string {
	paths := make([]string, len(a.Changes))
	for index, change := range a.Changes {
		paths[index] = change.Path
	}
	return paths
}

// WriteOptions holds the conditions of a write.
type WriteOptions struct {
	Owner           string
	TakeOver        bool
	ExpectedVersion int64
	CreateOnly      bool
	// DryRun changes nothing, and assumes that the objects that the manifest refers to exist.
	DryRun bool
}

func (o WriteOptions) query() url.Values {
	query := url.Values{}
	if o.Owner != "" {
		query.Set("owner", o.Owner)
	}
	if o.TakeOver {
		query.Set("take_over", "true")
	}
	if o.ExpectedVersion != 0 {
		query.Set("expected_version", strconv.FormatInt(o.ExpectedVersion, 10))
	}
	if o.DryRun {
		query.Set("dry_run", "true")
		query.Set("foresee", "true")
	}
	return query
}

// Path returns the path of a URL below the API's prefix.
func Path(segments ...string) string {
	path := ""
	for _, segment := range segments {
		path += "/" + url.PathEscape(segment)
	}
	return path
}

// Get reads an object or a page of a list into the result.
func (c *Client) Get(ctx context.Context, path string, query url.Values, result any) error {
	return c.do(ctx, request{method: http.MethodGet, path: path, query: query}, result)
}

// Metadata reads an object's version and owner.
func (c *Client) Metadata(ctx context.Context, path string) (Metadata, error) {
	var found Metadata
	err := c.Get(ctx, path, nil, &found)
	return found, err
}

// Manifest reads an object in the form that Put accepts, without default values.
func (c *Client) Manifest(ctx context.Context, path string) (map[string]any, error) {
	var found map[string]any
	err := c.Get(ctx, path, url.Values{"manifest": {"true"}}, &found)
	return found, err
}

// ParseYAML returns a manifest in the form that Put accepts. The text may omit the name and the kind.
func (c *Client) ParseYAML(ctx context.Context, collection, text, name, kind string) (map[string]any, error) {
	body := map[string]string{"yaml": text, "name": name}
	if kind != "" {
		body["kind"] = kind
	}
	var found map[string]any
	err := c.do(ctx, request{method: http.MethodPost, path: Path("manifests", collection), body: body}, &found)
	if isUnknownURL(err) {
		err = errors.New("the manager is too old to parse YAML: upgrade the cluster, or use manifest")
	}
	return found, err
}

// Put creates or replaces an object. Fields that the manifest omits get their defaults.
func (c *Client) Put(ctx context.Context, path string, manifest map[string]any, options WriteOptions) (Applied, error) {
	var applied Applied
	put := request{
		method: http.MethodPut, path: path, query: options.query(), body: manifest, createOnly: options.CreateOnly,
	}
	err := c.do(ctx, put, &applied)
	return applied, err
}

// Delete starts the removal of an object. It succeeds if the object does not exist.
func (c *Client) Delete(ctx context.Context, path string, options WriteOptions) error {
	return c.do(ctx, request{method: http.MethodDelete, path: path, query: options.query()}, &struct{}{})
}
