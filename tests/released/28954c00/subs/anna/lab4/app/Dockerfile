FROM labctl-released-python
WORKDIR /app
COPY . .
CMD ["python3", "node.py"]
