---
# A web application with a database and a cache. Only the application is on both networks.
name: notes
services:
  app:
    image: ${REGISTRY:-localhost:5000}/apps/python:1
    user: "1000:1000"
    working_dir: /app
    command: gunicorn --bind 0.0.0.0:8000 --worker-tmp-dir /dev/shm app:application
    ports: ["18082:8000"]
    environment:
      - DATABASE=postgresql://notes@db/notes
      - PASSWORD_FILE=/run/secrets/db_password
      - CACHE=redis
    secrets: [db_password]
    volumes: ["./app.py:/app/app.py:ro"]
    networks: [front, back]
    read_only: true
    tmpfs: /tmp
    depends_on:
      db: {condition: service_healthy}
      redis: {condition: service_healthy}
    healthcheck:
      test: ["CMD", "python3", "-c", "import urllib.request as u; u.urlopen('http://localhost:8000/health')"]
      interval: 2s
      timeout: 5s
      start_period: 20s

  db:
    image: ${REGISTRY:-localhost:5000}/apps/postgres:1
    environment:
      POSTGRES_USER: notes
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes:
      - data:/var/lib/postgresql/data
      - ./schema:/docker-entrypoint-initdb.d:ro
    networks: [back]
    shm_size: 128mb
    healthcheck:
      test: ["CMD-SHELL", "pg_isready -h localhost -U $${POSTGRES_USER}"]
      interval: 2s
      retries: 20

  redis:
    image: ${REGISTRY:-localhost:5000}/apps/redis:1
    command: redis-server --save "" --maxmemory 16mb --protected-mode no
    networks: [back]
    healthcheck:
      test: [CMD, redis-cli, ping]
      interval: 2s

  outsider:
    image: ${REGISTRY:-localhost:5000}/apps/python:1
    command: sleep infinity
    init: true
    networks: [front]

networks:
  front:
  back:
    internal: true

volumes:
  data:

secrets:
  db_password:
    file: ./secrets/db_password.txt
