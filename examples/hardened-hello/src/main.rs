//! Serves the application on port 8080 until SIGTERM or SIGINT.

mod app;

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use axum::Router;
use tokio::net::{TcpListener, TcpSocket};
use tokio::signal::unix::{SignalKind, signal};

const PORT: u16 = 8080;
/// The default backlog of 128 would drop connections that arrive in a burst.
const BACKLOG: u32 = 4096;

#[tokio::main]
async fn main() -> io::Result<()> {
    // Process 1 of a container ignores signals for which it has no handler.
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let shutdown = async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        println!("finishing open requests");
    };

    let listener = listen((Ipv4Addr::UNSPECIFIED, PORT).into())?;
    println!("hello {} is listening on port {PORT}", app::VERSION);
    serve(listener, app::router(), shutdown).await
}

fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// Serves until `shutdown` completes, then stops accepting and finishes the open requests.
async fn serve(
    listener: TcpListener,
    router: Router,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> io::Result<()> {
    axum::serve(listener, router)
        .with_graceful_shutdown(shutdown)
        .await
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpStream;
    use std::sync::Arc;

    use axum::routing::get;
    use tokio::sync::Notify;
    use tokio::task::{spawn_blocking, yield_now};

    use super::*;

    #[tokio::test]
    async fn shutdown_refuses_new_connections_and_finishes_open_requests() {
        let (started, release) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
        let (on_start, on_release) = (started.clone(), release.clone());
        let slow = get(|| async move {
            on_start.notify_one();
            on_release.notified().await;
            "finished"
        });
        let listener = listen((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let address = listener.local_addr().unwrap();
        let shutdown = async move { started.notified().await };
        let server = tokio::spawn(serve(listener, Router::new().route("/", slow), shutdown));

        let client = spawn_blocking(move || {
            let mut stream = TcpStream::connect(address).unwrap();
            write!(stream, "GET / HTTP/1.1\r\nHost: test\r\n\r\n").unwrap();
            let mut response = String::new();
            stream.read_to_string(&mut response).unwrap();
            response
        });
        while TcpStream::connect(address).is_ok() {
            yield_now().await;
        }

        assert!(!server.is_finished());
        release.notify_one();
        assert!(client.await.unwrap().ends_with("finished"));
        server.await.unwrap().unwrap();
    }
}
