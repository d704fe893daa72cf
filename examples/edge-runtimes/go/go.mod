module edge-runtime

go 1.27.0
