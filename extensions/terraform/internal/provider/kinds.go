package provider

import (
	"context"
	"strings"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/api"
)

const definitions = "custom-resource-definitions"

// kind holds what differs between the resource types. The fields of a manifest are the cluster's
// business, so a new field needs no change here.
type kind struct {
	// name is the resource type without the provider's prefix.
	name string
	// collection is the first segment of the objects' paths.
	collection string
	// isCustom means that objects have the argument `kind` and the attribute `status`.
	isCustom bool
	// hasValue means that objects have a write-only value.
	hasValue bool
	// hasData means that deleting an object deletes data, which `delete_data` must allow.
	hasData bool
	// hasImages means that objects have the attribute `digests`.
	hasImages bool
	// valueKeys lists the keys that the cluster reports as the change `value`.
	valueKeys []string
	// wait returns when a write has taken effect, with warnings. It is nil if that is immediate.
	wait func(context.Context, *cluster, object, api.Applied) ([]string, error)
	// isReady reports whether an object for which a wait has failed has become ready since.
	isReady func(context.Context, *cluster, object) (bool, error)
}

var serviceKind = kind{name: "service", collection: "services", hasImages: true, wait: waitService, isReady: isServiceReady}

var kinds = []kind{
	serviceKind,
	{name: "secret", collection: "secrets", hasValue: true, wait: waitFollowers},
	{name: "config", collection: "configs", valueKeys: []string{"content", "content_base64"}, wait: waitFollowers},
	{name: "volume", collection: "volumes", hasData: true},
	{name: "route", collection: "routes", wait: waitRoute},
	{name: "import", collection: "imports"},
	{name: "admission_policy", collection: "admission-policies"},
	{name: "custom_resource_definition", collection: definitions},
	{
		name: "custom_resource", collection: "custom-resources", isCustom: true,
		wait: waitCustomResource, isReady: isCustomResourceReady,
	},
}

func (k kind) noun() string { return strings.ReplaceAll(k.name, "_", " ") }
