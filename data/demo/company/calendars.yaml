name: demo-bank-holidays
description: "The days on which German banks are closed. {note}"
weekend: [SAT, SUN]
country: DE
