// Package provider implements the provider, its resources and its data sources.
package provider

import (
	"cmp"
	"context"
	"os"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/api"
)

const defaultOwner = "terraform"

type warrenProvider struct{ version string }

// cluster is what resources and data sources share. It is nil while the provider's arguments depend
// on resources that have not been applied.
type cluster struct {
	*api.Client
	owner string
	// refreshed holds each object as the state had it before the refresh, by path.
	refreshed sync.Map
	// superseded holds the paths at which the refresh found another object than the one in the state.
	superseded sync.Map
	// planned holds the paths of the objects that the current plan changes.
	planned sync.Map
}

// New returns a function that creates the provider.
func New(version string) func() provider.Provider {
	return func() provider.Provider { return &warrenProvider{version: version} }
}

func (p *warrenProvider) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName, resp.Version = "warren", p.version
}

func (p *warrenProvider) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	text := func(description string) schema.StringAttribute {
		return schema.StringAttribute{Optional: true, Description: description}
	}
	resp.Schema.Description = "Manages the objects of a Warren cluster through its REST API."
	resp.Schema.Attributes = map[string]schema.Attribute{
		"endpoints": schema.ListAttribute{
			Optional: true, ElementType: types.StringType,
			Description: "The managers, each as HOST, HOST:PORT or a URL. Default: WARREN_GATEWAYS.",
		},
		"token": schema.StringAttribute{
			Optional: true, Sensitive: true,
			Description: "A token with the role planner, deployer or operator. Default: WARREN_TOKEN.",
		},
		"gateway_port": schema.Int64Attribute{
			Optional:    true,
			Description: "The port of endpoints that have none. Default: WARREN_GATEWAY_PORT, or 7442.",
		},
		"ca_cert": text("The CA certificate, as a path or as PEM text. Default: WARREN_CA_CERT."),
		"context": text("The context to use without endpoints. Default: WARREN_CONTEXT, or the current one."),
		"owner":   text("The owner of all objects. Default: WARREN_OWNER, or terraform."),
		"origin":  text("The origin in the audit trail. Default: WARREN_ORIGIN, or terraform."),
	}
}

func (p *warrenProvider) Configure(ctx context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	if !req.Config.Raw.IsFullyKnown() {
		return
	}
	var config struct {
		Endpoints   []string     `tfsdk:"endpoints"`
		Token       types.String `tfsdk:"token"`
		GatewayPort types.Int64  `tfsdk:"gateway_port"`
		CACert      types.String `tfsdk:"ca_cert"`
		Context     types.String `tfsdk:"context"`
		Owner       types.String `tfsdk:"owner"`
		Origin      types.String `tfsdk:"origin"`
	}
	if resp.Diagnostics.Append(req.Config.Get(ctx, &config)...); resp.Diagnostics.HasError() {
		return
	}
	client, err := api.NewClient(api.Settings{
		Endpoints:   config.Endpoints,
		Token:       config.Token.ValueString(),
		CACert:      config.CACert.ValueString(),
		Context:     config.Context.ValueString(),
		GatewayPort: config.GatewayPort.ValueInt64(),
		Origin:      config.Origin.ValueString(),
	}, "terraform-provider-warren/"+p.version)
	if err != nil {
		resp.Diagnostics.AddError("Invalid settings for the Warren provider", err.Error())
		return
	}
	shared := &cluster{Client: client, owner: cmp.Or(config.Owner.ValueString(), os.Getenv("WARREN_OWNER"), defaultOwner)}
	resp.ResourceData, resp.DataSourceData = shared, shared
}

func (p *warrenProvider) Resources(context.Context) []func() resource.Resource {
	var constructors []func() resource.Resource
	for _, kind := range kinds {
		constructors = append(constructors, func() resource.Resource { return &objectResource{kind: kind} })
	}
	return constructors
}

func (p *warrenProvider) DataSources(context.Context) []func() datasource.DataSource {
	return []func() datasource.DataSource{
		func() datasource.DataSource { return &serviceData{} },
		func() datasource.DataSource { return &nodesData{} },
	}
}

// dataSource holds what both data sources have in common.
type dataSource struct{ cluster *cluster }

func (d *dataSource) Configure(_ context.Context, req datasource.ConfigureRequest, _ *datasource.ConfigureResponse) {
	d.cluster, _ = req.ProviderData.(*cluster)
}

func (d *dataSource) isConfigured(resp *datasource.ReadResponse) bool {
	if d.cluster == nil {
		resp.Diagnostics.AddError("The cluster is not known yet",
			"The provider's arguments depend on other resources. Add those to depends_on of this data source.")
	}
	return d.cluster != nil
}
