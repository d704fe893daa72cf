//! A single-threaded reverse proxy built on hyper. It is a baseline for `make bench-edge`.
//!
//! `edge-runtime ADDRESS HOSTS TASK...` serves the host names in the file HOSTS, one per line, and
//! forwards requests to the tasks round-robin.

use std::collections::HashSet;
use std::convert::Infallible;
use std::error::Error;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use http_body_util::{Either, Empty};
use hyper::body::{Bytes, Incoming};
use hyper::header::{CONNECTION, HOST, HeaderValue};
use hyper::http::uri::{Authority, PathAndQuery, Scheme};
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode, Uri};
use hyper_util::client::legacy::{Client, connect::HttpConnector};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpListener;

type Answer = Response<Either<Incoming, Empty<Bytes>>>;

struct Edge {
    hosts: HashSet<String>,
    tasks: Vec<Authority>,
    turn: AtomicUsize,
    client: Client<HttpConnector, Incoming>,
}

impl Edge {
    async fn answer(&self, mut request: Request<Incoming>, from: IpAddr) -> Answer {
        if !self.knows(&request) {
            return nothing(StatusCode::NOT_FOUND);
        }
        let turn = self.turn.fetch_add(1, Ordering::Relaxed);
        let task = self.tasks[turn % self.tasks.len()].clone();
        let mut parts = std::mem::take(request.uri_mut()).into_parts();
        parts.scheme = Some(Scheme::HTTP);
        parts.authority = Some(task);
        parts
            .path_and_query
            .get_or_insert(PathAndQuery::from_static("/"));
        let Ok(uri) = Uri::from_parts(parts) else {
            return nothing(StatusCode::BAD_REQUEST);
        };
        *request.uri_mut() = uri;
        request.headers_mut().remove(CONNECTION);
        if let Ok(address) = HeaderValue::from_str(&from.to_string()) {
            request.headers_mut().insert("x-forwarded-for", address);
        }
        match self.client.request(request).await {
            Ok(mut answer) => {
                answer.headers_mut().remove(CONNECTION);
                answer.map(Either::Left)
            }
            Err(_) => nothing(StatusCode::BAD_GATEWAY),
        }
    }

    fn knows(&self, request: &Request<Incoming>) -> bool {
        let host = request.headers().get(HOST).and_then(|it| it.to_str().ok());
        let name = host.and_then(|it| it.split(':').next()).unwrap_or_default();
        self.hosts.contains(&name.to_ascii_lowercase())
    }
}

fn nothing(status: StatusCode) -> Answer {
    let mut answer = Response::new(Either::Right(Empty::new()));
    *answer.status_mut() = status;
    answer
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [address, hosts, tasks @ ..] = arguments.as_slice() else {
        return Err("usage: edge-runtime ADDRESS HOSTS TASK...".into());
    };
    let mut connector = HttpConnector::new();
    connector.set_nodelay(true);
    let edge = Arc::new(Edge {
        hosts: std::fs::read_to_string(hosts)?
            .lines()
            .map(str::to_owned)
            .collect(),
        tasks: tasks
            .iter()
            .map(|task| task.parse())
            .collect::<Result<_, _>>()?,
        turn: AtomicUsize::new(0),
        client: Client::builder(TokioExecutor::new()).build(connector),
    });
    let listener = TcpListener::bind(address.parse::<SocketAddr>()?).await?;
    loop {
        let (stream, from) = listener.accept().await?;
        stream.set_nodelay(true)?;
        let edge = Arc::clone(&edge);
        tokio::spawn(async move {
            let service = service_fn(|request| async {
                Ok::<_, Infallible>(edge.answer(request, from.ip()).await)
            });
            // A client that disconnects mid-request is not a proxy error.
            let _ = hyper::server::conn::http1::Builder::new()
                .serve_connection(TokioIo::new(stream), service)
                .await;
        });
    }
}
