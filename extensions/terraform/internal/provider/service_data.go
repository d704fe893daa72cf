package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/manifest"
)

// serviceData is the data source warren_service.
type serviceData struct{ dataSource }

func (d *serviceData) Metadata(_ context.Context, req datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_service"
}

func (d *serviceData) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema.Description = "Reads a service, whoever owns it."
	resp.Schema.Attributes = map[string]schema.Attribute{
		"name":      schema.StringAttribute{Required: true, Description: "The name of the service."},
		"manifest":  schema.DynamicAttribute{Computed: true, Description: "The fields that differ from their defaults."},
		"owner":     schema.StringAttribute{Computed: true, Description: "The owner, or an empty string."},
		"vip":       schema.StringAttribute{Computed: true, Description: "The virtual IP address."},
		"revision":  schema.Int64Attribute{Computed: true, Description: "The current revision."},
		"desired":   schema.Int64Attribute{Computed: true, Description: "The number of tasks that should run."},
		"running":   schema.Int64Attribute{Computed: true, Description: "The number of tasks that run."},
		"converged": schema.BoolAttribute{Computed: true, Description: "Whether the service is in its desired state."},
		"reason":    schema.StringAttribute{Computed: true, Description: "Why the service has not converged."},
	}
}

func (d *serviceData) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	service := object{kind: serviceKind}
	resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root("name"), &service.name)...)
	if resp.Diagnostics.HasError() || !d.isConfigured(resp) {
		return
	}
	var report serviceReport
	var stored map[string]any
	err := service.validate()
	if err == nil {
		err = d.cluster.Get(ctx, service.path(), nil, &report)
	}
	if err == nil {
		stored, err = d.cluster.Manifest(ctx, service.path())
	}
	if err != nil {
		resp.Diagnostics.AddError("Cannot read "+service.String(), err.Error())
		return
	}
	delete(stored, "name")
	for name, value := range map[string]any{
		"manifest":  types.DynamicValue(manifest.Encode(stored, nil)),
		"owner":     report.Owner,
		"vip":       report.VIP,
		"revision":  report.Revision,
		"desired":   report.Status.Desired,
		"running":   report.Status.Running,
		"converged": report.Status.Converged,
		"reason":    report.Status.Reason,
	} {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root(name), value)...)
	}
}
