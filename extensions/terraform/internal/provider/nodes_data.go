package provider

import (
	"context"
	"net/url"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

const pageSize = 1000

// nodesData is the data source warren_nodes.
type nodesData struct{ dataSource }

type node struct {
	Name         string            `json:"name" tfsdk:"name"`
	ID           string            `json:"id" tfsdk:"id"`
	State        string            `json:"state" tfsdk:"state"`
	Availability string            `json:"availability" tfsdk:"availability"`
	Roles        []string          `json:"roles" tfsdk:"roles"`
	Labels       map[string]string `json:"labels" tfsdk:"labels"`
	Edge         bool              `json:"edge" tfsdk:"edge"`
	Address      string            `json:"-" tfsdk:"address"`
	Description  struct {
		Address string `json:"address"`
	} `json:"description" tfsdk:"-"`
}

func (d *nodesData) Metadata(_ context.Context, req datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_nodes"
}

func (d *nodesData) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	text := schema.StringAttribute{Computed: true}
	resp.Schema.Description = "Lists the nodes of the cluster."
	resp.Schema.Attributes = map[string]schema.Attribute{
		"selector": schema.StringAttribute{Optional: true, Description: "A label selector, such as zone=a,ssd."},
		"nodes": schema.ListNestedAttribute{
			Computed: true, Description: "The nodes, sorted by name.",
			NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
				"name": text, "id": text, "state": text, "availability": text, "address": text,
				"roles":  schema.ListAttribute{Computed: true, ElementType: types.StringType},
				"labels": schema.MapAttribute{Computed: true, ElementType: types.StringType},
				"edge":   schema.BoolAttribute{Computed: true},
			}},
		},
	}
}

func (d *nodesData) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	var selector types.String
	resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root("selector"), &selector)...)
	if resp.Diagnostics.HasError() || !d.isConfigured(resp) {
		return
	}
	nodes, err := d.list(ctx, selector.ValueString())
	if err != nil {
		resp.Diagnostics.AddError("Cannot list the nodes", err.Error())
		return
	}
	resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("nodes"), nodes)...)
}

func (d *nodesData) list(ctx context.Context, selector string) ([]node, error) {
	nodes := []node{}
	for {
		var page struct {
			Items []node `json:"items"`
			Total int    `json:"total"`
		}
		query := url.Values{"limit": {strconv.Itoa(pageSize)}, "offset": {strconv.Itoa(len(nodes))}}
		if selector != "" {
			query.Set("selector", selector)
		}
		if err := d.cluster.Get(ctx, "/nodes", query, &page); err != nil {
			return nil, err
		}
		for _, each := range page.Items {
			each.Address = each.Description.Address
			nodes = append(nodes, each)
		}
		if len(page.Items) == 0 || len(nodes) >= page.Total {
			return nodes, nil
		}
	}
}
