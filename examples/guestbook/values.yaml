# Built by build-image.sh.
image: triarch/guestbook:local
storage: 1Gi
web:
  minReplicas: 2
  maxReplicas: 5
  cpuUtilization: 80
reportSchedule: "* * * * *"
