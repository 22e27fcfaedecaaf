namespace ActorQuorum.Cli.Commands.Tools;

/// <summary>
/// Creates shell completion scripts. Each script gets its suggestions from this program through System.CommandLine's [suggest]
/// directive. The scripts strip the program name from the command line, so that completion also works for an alias.
/// </summary>
internal static class CompletionScript
{
    public static readonly string[] Shells = ["bash", "zsh", "pwsh", "fish"];

    public static string For(string shell, string program) =>
        (shell switch { "bash" => Bash, "zsh" => Zsh, "pwsh" => PowerShell, _ => Fish })
            .Replace("{program}", program)
            .ReplaceLineEndings("\n");

    private const string Bash = """
        # Completes aq in bash. For this shell: source <({program} completion bash)
        _aq_complete() {
            local line="${COMP_LINE:0:COMP_POINT}" IFS=$'\n'
            line="${line#"${line%%[![:space:]]*}"}"
            line="${line#* }"
            COMPREPLY=($(compgen -W "$({program} "[suggest:${#line}]" "$line" 2>/dev/null)" -- "${COMP_WORDS[COMP_CWORD]}"))
        }
        complete -o default -F _aq_complete aq

        """;

    private const string Zsh = """
        #compdef aq
        # Completes aq in zsh. For this shell, after compinit: source <({program} completion zsh)
        _aq_complete() {
            local line="${(j: :)words[2,CURRENT]}"
            local -a found
            found=("${(@f)$({program} "[suggest:${#line}]" "$line" 2>/dev/null)}")
            compadd -- ${found:#}
        }
        compdef _aq_complete aq

        """;

    private const string PowerShell = """
        # Completes aq in PowerShell. For this shell: {program} completion pwsh | Out-String | Invoke-Expression
        Register-ArgumentCompleter -Native -CommandName 'aq' -ScriptBlock {
            param($wordToComplete, $commandAst, $cursorPosition)
            $words = $commandAst.CommandElements | Select-Object -Skip 1 | ForEach-Object { $_.Extent.Text }
            $line = $words -join ' '
            if ($wordToComplete -eq '' -and $line -ne '') { $line += ' ' }
            {program} "[suggest:$($line.Length)]" $line 2>$null | Where-Object { $_ -like "$wordToComplete*" } | ForEach-Object {
                [System.Management.Automation.CompletionResult]::new($_, $_, 'ParameterValue', $_)
            }
        }

        """;

    private const string Fish = """
        # Completes aq in fish. For this shell: {program} completion fish | source
        function _aq_complete
            set -l words (commandline --tokenize --cut-at-cursor --current-process) (commandline --current-token --cut-at-cursor)
            set -l line (string join ' ' -- $words[2..-1])
            {program} "[suggest:"(string length -- "$line")"]" "$line" 2>/dev/null
        end
        complete --command aq --arguments '(_aq_complete)'

        """;
}
