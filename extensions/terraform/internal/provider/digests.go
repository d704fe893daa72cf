package provider

import (
	"context"
	"maps"
	"regexp"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/api"
	"github.com/cuemby/warren-ansible/extensions/terraform/internal/manifest"
)

// The cluster adds a digest to a tag that has `resolve`, or that names a pushed image. A plan shows
// these digests in the attribute `digests`, and the apply sends them.
//
// Terraform plans each change again during the apply, and gives that call nothing of the saved plan but
// the refreshed state. So the refresh records the digests of the tags that it knows. For a new tag that
// has moved, the second plan differs, and Terraform refuses the apply.

var imagePath = regexp.MustCompile(`^(sidecars\[\d+]\.)?image$`)

// resolved returns the digests that a write has added to the images of its body, by path and by image.
func resolved(body map[string]any, applied api.Applied) (byPath, byImage map[string]string) {
	byPath, byImage = map[string]string{}, map[string]string{}
	after := manifest.Leaves(applied.After)
	for path, value := range manifest.Leaves(body) {
		image, _ := value.(string)
		stored, _ := after[path].(string)
		if digest, ok := strings.CutPrefix(stored, image+"@"); ok && imagePath.MatchString(path) {
			byPath[path], byImage[image] = digest, digest
		}
	}
	return byPath, byImage
}

// pinned returns the body with the digests, which are given by path, added to its images.
func pinned(body map[string]any, digests map[string]string) map[string]any {
	return manifest.Edit(body, func(path string, value any) (any, bool) {
		if image, ok := value.(string); ok && digests[path] != "" && !strings.Contains(image, "@") {
			return image + "@" + digests[path], true
		}
		return value, true
	})
}

// dryRun makes a dry run, and returns the digests to deploy. It prefers those that the refresh found.
func (r *objectResource) dryRun(
	ctx context.Context, config object, body map[string]any, options api.WriteOptions, refreshed map[string]string,
) (api.Applied, map[string]string, error) {
	applied, err := config.put(ctx, r.cluster, body, options)
	current, _ := resolved(body, applied)
	digests, leaves := maps.Clone(current), manifest.Leaves(body)
	for path := range digests {
		if digest, ok := refreshed[leaves[path].(string)]; ok {
			digests[path] = digest
		}
	}
	if !maps.Equal(digests, current) {
		applied, err = config.put(ctx, r.cluster, pinned(body, digests), options)
	}
	return applied, digests, err
}

// plannedDigests returns the attribute `digests`, or nil if the plan has left it unknown.
func (r *objectResource) plannedDigests(ctx context.Context, plan attributes) (digests map[string]string) {
	if r.kind.hasImages {
		plan.GetAttribute(ctx, path.Root("digests"), &digests)
	}
	return digests
}
