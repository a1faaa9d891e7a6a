# A node in a container. Copy this file into your project, and build it there: docker build -t shop .
FROM node:26-alpine
ENV NODE_ENV=production LATTICEWORK_HOST=0.0.0.0 LATTICEWORK_DATA_DIR=/data
WORKDIR /app

# Reinstalled only when one of these changes. The .tgz is the Latticework package file.
COPY package.json package-lock.json *.tgz ./
RUN npm ci --omit=dev

# Add every file that functions.ts imports, and tsconfig.json if you have one.
COPY functions.ts ./

# The data folder. A new Docker volume takes its owner from here.
RUN install -d -o node -g node /data
VOLUME /data

USER node
EXPOSE 7400
# Without -Y off, the wget of BusyBox would follow http_proxy, whatever no_proxy says.
HEALTHCHECK CMD wget -Y off -qO- http://127.0.0.1:7400/healthz/live
# No shell and no npx in between: SIGTERM has to reach the node, which then hands over.
ENTRYPOINT ["node_modules/.bin/latticework", "start", "functions.ts"]
