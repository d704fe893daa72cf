# A service with a secret, a config, a volume and a route. See docs/extend/terraform.md.
#
#   export TF_VAR_db_password=change-me
#   tofu init
#   tofu apply -var image=registry.example/hello:1

terraform {
  required_version = ">= 1.11"
  required_providers {
    warren = { source = "cuemby/warren" }
  }
}

# Without endpoints and a token, the provider uses the current context of the CLI.
provider "warren" {
  owner = "terraform-shop"
}

variable "image" {
  type = string
}

# An ephemeral variable is stored in neither the state nor a saved plan.
variable "db_password" {
  type      = string
  sensitive = true
  ephemeral = true
}

resource "warren_secret" "db_password" {
  name     = "shop-db-password"
  value_wo = var.db_password
}

resource "warren_config" "settings" {
  name     = "shop-settings"
  manifest = { content = "currency = EUR\n" }
}

resource "warren_volume" "uploads" {
  name        = "shop-uploads"
  manifest    = { shared = true }
  delete_data = true # Allows `tofu destroy`. Leave it out for data that matters.
}

resource "warren_service" "shop" {
  name = "shop"
  manifest = {
    image     = var.image
    replicas  = 2
    ports     = [{ name = "http", target = 8080 }]
    secrets   = [{ name = warren_secret.db_password.name }]
    configs   = [{ name = warren_config.settings.name, target = "/etc/shop.ini" }]
    mounts    = [{ source = warren_volume.uploads.name, target = "/uploads" }]
    resources = { limits = { memory = "128M" } }
  }
}

resource "warren_route" "shop" {
  name     = "shop"
  manifest = { host = "shop.example", service = warren_service.shop.name }
}

data "warren_nodes" "all" {}

data "warren_service" "shop" {
  name       = warren_service.shop.name
  depends_on = [warren_service.shop]
}

output "ingress_addresses" {
  value = [for node in data.warren_nodes.all.nodes : node.address if node.edge]
}

output "running_tasks" {
  value = data.warren_service.shop.running
}
