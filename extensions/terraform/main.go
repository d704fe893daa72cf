// Command terraform-provider-warren is the Terraform and OpenTofu provider for Warren.
package main

import (
	"context"
	"log"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/provider"
)

// version is set by tools/terraform-provider.
var version = "dev"

func main() {
	options := providerserver.ServeOpts{Address: "registry.terraform.io/cuemby/warren"}
	if err := providerserver.Serve(context.Background(), provider.New(version), options); err != nil {
		log.Fatal(err)
	}
}
