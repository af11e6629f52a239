ARG BASE=python:3.15-slim
FROM ${BASE}
WORKDIR /app
COPY requirements.txt .
RUN ["python3", "-m", "pip", "install", "--no-cache-dir", "-r", "requirements.txt"]
COPY node.py .
ENV HOST=0.0.0.0
CMD ["python3", "node.py"]
