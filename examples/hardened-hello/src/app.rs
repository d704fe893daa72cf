//! The routes, and the security headers of every response.

use axum::Router;
use axum::http::HeaderValue;
use axum::middleware::map_response;
use axum::response::Response;
use axum::routing::get;

/// The pipeline sets `HELLO_VERSION` at build time, and later looks for it in `/health`.
pub const VERSION: &str = match option_env!("HELLO_VERSION") {
    Some(version) => version,
    None => "dev",
};

/// `Strict-Transport-Security` is left to the ingress node, which terminates TLS.
const SECURITY_HEADERS: [(&str, &str); 6] = [
    ("cache-control", "no-store"),
    (
        "content-security-policy",
        "default-src 'none'; frame-ancestors 'none'",
    ),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "no-referrer"),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
];

pub fn router() -> Router {
    Router::new()
        .route("/", get("Hello, world!\n"))
        .route("/health", get(format!("ok {VERSION}\n")))
        .layer(map_response(add_security_headers))
}

async fn add_security_headers(mut response: Response) -> Response {
    let headers = response.headers_mut();
    for (name, value) in SECURITY_HEADERS {
        headers.insert(name, HeaderValue::from_static(value));
    }
    response
}

#[cfg(test)]
mod tests {
    use axum::body::{Body, to_bytes};
    use axum::http::Request;
    use tower::ServiceExt;

    use super::*;

    async fn request(method: &str, path: &str) -> Response {
        let request = Request::builder().method(method).uri(path);
        let request = request.body(Body::empty()).unwrap();
        router().oneshot(request).await.unwrap()
    }

    async fn text(response: Response) -> String {
        let body = to_bytes(response.into_body(), 1024).await.unwrap();
        String::from_utf8(body.to_vec()).unwrap()
    }

    #[tokio::test]
    async fn the_root_greets() {
        assert_eq!(text(request("GET", "/").await).await, "Hello, world!\n");
    }

    #[tokio::test]
    async fn health_names_the_version() {
        let response = request("GET", "/health").await;

        assert_eq!(text(response).await, format!("ok {VERSION}\n"));
    }

    #[tokio::test]
    async fn successes_and_errors_have_the_security_headers() {
        for (method, path, status) in [
            ("GET", "/", 200),
            ("GET", "/health", 200),
            ("GET", "/missing", 404),
            ("POST", "/", 405),
        ] {
            let response = request(method, path).await;

            assert_eq!(response.status(), status);
            for (name, value) in SECURITY_HEADERS {
                assert_eq!(response.headers()[name], value, "{method} {path}");
            }
        }
    }
}
