# On Debian 12: ./dev deb && docker build -t raftkv . && docker run -p 9000:9000 -v raftkv:/var/lib/raftkv raftkv
# For a node of a larger cluster: mount its /etc/raftkv/server.json, with an AdminPort of 7000, and end with its Id.
FROM debian:bookworm-slim
COPY debian/container.json /etc/raftkv/server.json
COPY build-deb/raftkv.deb /tmp/
RUN apt-get update && apt-get install -y --no-install-recommends /tmp/raftkv.deb && rm -r /tmp/raftkv.deb /var/lib/apt/lists/*
USER raftkv
VOLUME /var/lib/raftkv
EXPOSE 9000 8000
HEALTHCHECK CMD bash -c 'exec 3<>/dev/tcp/127.0.0.1/7000 && printf "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n" >&3 && read -r _ code _ <&3 && [ "$code" = 200 ]'
ENTRYPOINT ["raftkv-server", "--config", "/etc/raftkv/server.json"]
CMD ["0"]
