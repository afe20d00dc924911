"""Import rooms, requests and course sections from spreadsheets and CSV files.

`requests.read_list` reads a list of requests in four stages:

    stage           takes                              gives                                 packages
    decode          bytes                              DecodedFile                           files
    find the table  DecodedFile, ListOptions, Answers  DetectedTable                         tables, answers
    read sections   DetectedTable                      ImportedSections                      courses, times
    build rows      ImportedSections                   RequestImport, with ImportedRequests  this one

`request_builder.RequestBuilder` builds the rows, and `projections.rooms.planning` then matches them with bookings.
`rooms.read_rooms` reads a list of rooms.
"""
