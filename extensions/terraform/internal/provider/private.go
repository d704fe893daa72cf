package provider

import (
	"context"
	"encoding/json"

	"github.com/hashicorp/terraform-plugin-framework/diag"
)

// These keys of the private state tell the next operation what the attributes cannot.
const (
	// keyDiffers is true if applying the manifest would change the object. That includes changes
	// that no manifest shows, such as the version of a secret that the service follows.
	keyDiffers = "differs"
	// keyNotReady is true if the last apply failed while waiting, and the object is still not ready.
	keyNotReady = "not_ready"
	// keyChecksum is the checksum of the manifest with the cluster's values, which `manifest_yaml` lacks.
	keyChecksum = "checksum"
	// keyDigests holds the digests that the refresh found, by image.
	keyDigests = "digests"
	// keyExisting is the ID in the state. It tells the second call of a replacement from a creation.
	keyExisting = "existing"
	// keyReplacement describes the object that a plan creates after it destroys this one.
	keyReplacement = "replacement"
)

type privateState interface {
	GetKey(ctx context.Context, key string) ([]byte, diag.Diagnostics)
	SetKey(ctx context.Context, key string, value []byte) diag.Diagnostics
}

// getPrivate returns the value of a key, or the zero value.
func getPrivate[T any](ctx context.Context, private privateState, key string) (value T) {
	data, _ := private.GetKey(ctx, key)
	_ = json.Unmarshal(data, &value)
	return value
}

func setPrivate(ctx context.Context, private privateState, key string, value any) diag.Diagnostics {
	data, _ := json.Marshal(value)
	if text := string(data); text == "false" || text == "null" || text == "{}" {
		data = nil // Release 0.3.0 takes any value for true.
	}
	return private.SetKey(ctx, key, data)
}
