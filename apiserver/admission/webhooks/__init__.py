"""Admission webhooks: servers of users that decide about requests, or change their objects.

dispatcher.py      which webhooks are asked, and what follows from their answers
recovery.py        the writes that a failing webhook does not block
client.py          asks one, by HTTPS or gRPC
review.py          requests and answers in Kubernetes' JSON form
"""
