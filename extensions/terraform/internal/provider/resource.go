package provider

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/manifest"
)

// objectResource implements every resource type. This file has its schema and import; plan.go,
// read.go and apply.go have the other operations.
type objectResource struct {
	kind    kind
	cluster *cluster
}

var (
	_ resource.ResourceWithConfigure      = (*objectResource)(nil)
	_ resource.ResourceWithImportState    = (*objectResource)(nil)
	_ resource.ResourceWithModifyPlan     = (*objectResource)(nil)
	_ resource.ResourceWithValidateConfig = (*objectResource)(nil)
)

func (r *objectResource) Metadata(_ context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + r.kind.name
}

func (r *objectResource) Configure(_ context.Context, req resource.ConfigureRequest, _ *resource.ConfigureResponse) {
	r.cluster, _ = req.ProviderData.(*cluster)
}

func (r *objectResource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	identifier := func(description string) schema.StringAttribute {
		replace := []planmodifier.String{stringplanmodifier.RequiresReplace()}
		return schema.StringAttribute{Required: true, PlanModifiers: replace, Description: description}
	}
	flag := func(description string) schema.BoolAttribute {
		return schema.BoolAttribute{Optional: true, Description: description}
	}
	writeOnly := func(description string) schema.StringAttribute {
		return schema.StringAttribute{Optional: true, Sensitive: true, WriteOnly: true, Description: description}
	}
	attributes := map[string]schema.Attribute{
		"name": identifier("The name of the object."),
		"manifest": schema.DynamicAttribute{
			Optional: true, Description: "The fields of the object, as in YAML. Omitted ones get their defaults.",
		},
		"manifest_yaml": schema.StringAttribute{
			Optional: true, Description: "The manifest as YAML text, which the cluster reads as `warren apply` does.",
		},
		"created_at": schema.StringAttribute{
			Computed: true, Description: "The time of creation, which tells the object from a later one with its name.",
		},
		"ignore": schema.SetAttribute{
			Optional: true, ElementType: types.StringType,
			Description: "Top-level keys of the manifest that keep the cluster's value once the object exists.",
		},
		"take_over": flag("Whether to take the object from another owner."),
		"id":        schema.StringAttribute{Computed: true, Description: "The ID for import."},
		"owner":     schema.StringAttribute{Computed: true, Description: "The owner of the object."},
		"version":   schema.Int64Attribute{Computed: true, Description: "A number that grows with every change."},
	}
	if r.kind.wait != nil {
		attributes["wait"] = flag("Whether to wait until a change has taken effect. Default: true.")
	}
	if r.kind.hasImages {
		attributes["digests"] = schema.MapAttribute{
			Computed: true, ElementType: types.StringType,
			Description: "The digests that the last apply added to the tags of images, by path.",
		}
	}
	if r.kind.isCustom {
		attributes["kind"] = identifier("The name of the custom resource definition.")
		attributes["status"] = schema.DynamicAttribute{Computed: true, Description: "What the controller reported."}
	}
	if r.kind.hasValue {
		attributes["value_wo"] = writeOnly("The value. It is stored in neither the state nor the plan.")
		attributes["value_base64_wo"] = writeOnly("The value in Base64, for binary data.")
		attributes["value_wo_version"] = schema.Int64Attribute{
			Optional: true, Description: "If set, the value is written only when this number changes.",
		}
	}
	if r.kind.hasData {
		attributes["delete_data"] = flag("Whether Terraform may destroy the volume, which deletes its data.")
	}
	resp.Schema = schema.Schema{
		Description: fmt.Sprintf("Manages one %s of a Warren cluster.", r.kind.noun()),
		Attributes:  attributes,
		Blocks: map[string]schema.Block{
			"timeouts": timeouts.Block(ctx, timeouts.Opts{Create: true, Update: true, Delete: true}),
		},
	}
}

func (r *objectResource) ValidateConfig(
	ctx context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse,
) {
	config, err := r.load(ctx, req.Config)
	if err == nil {
		err = config.validate()
	}
	if err != nil && !errors.Is(err, manifest.ErrUnknown) {
		resp.Diagnostics.AddError("Invalid "+r.kind.noun(), err.Error())
	}
}

func (r *objectResource) ImportState(
	ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse,
) {
	imported, form := object{kind: r.kind, name: req.ID}, "NAME"
	if r.kind.isCustom {
		imported.customKind, imported.name, _ = strings.Cut(req.ID, "/")
		form = "KIND/NAME"
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("kind"), imported.customKind)...)
	}
	if imported.validate() != nil {
		resp.Diagnostics.AddError("Invalid ID", fmt.Sprintf("The ID must be %s, not %q.", form, req.ID))
	}
	resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("name"), imported.name)...)
}
