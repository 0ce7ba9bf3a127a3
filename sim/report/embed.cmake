# cmake -DCHART_JS=FILE -DOUT=FILE -P embed.cmake: writes the definitions of assets.h. CHART_JS may be empty.
set(source "#include \"sim/report/assets.h\"\n\nnamespace sim::report {\n")

function(embed name path)
    if(path)
        file(READ ${path} text)
    endif()
    # A browser would look for a source map beside the page.
    string(REGEX REPLACE "//# sourceMappingURL=[^\n]*" "" text "${text}")
    string(TOLOWER "${text}" lower)
    if(lower MATCHES "</script|</style|<!--|-->|\\)embedded\"")
        message(FATAL_ERROR "${path} contains ${CMAKE_MATCH_0}, which would end it early inside a page")
    endif()
    set(source "${source}\nstd::string_view ${name}() {\n    return R\"embedded(${text})embedded\";\n}\n" PARENT_SCOPE)
endfunction()

embed(page_style ${CMAKE_CURRENT_LIST_DIR}/page.css)
embed(page_script ${CMAKE_CURRENT_LIST_DIR}/page.js)
embed(chart_library "${CHART_JS}")
embed(chart_licence ${CMAKE_CURRENT_LIST_DIR}/chart-js-licence.txt)
file(WRITE ${OUT} "${source}\n}  // namespace sim::report\n")
