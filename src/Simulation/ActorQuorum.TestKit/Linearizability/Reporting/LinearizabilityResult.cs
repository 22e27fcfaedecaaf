using System.Text;
using ActorQuorum.TestKit.Linearizability.Reporting;

namespace ActorQuorum.TestKit.Linearizability;

/// <summary>
/// The result of a linearizability check. <see cref="ToString"/> returns it as text, and <see cref="ToHtml"/> as a diagram.
/// </summary>
public sealed class LinearizabilityResult
{
    private readonly string? _giveUpMessage;

    internal LinearizabilityResult(Verdict verdict, long steps, string? giveUpMessage, Counterexample? counterexample)
    {
        Verdict = verdict;
        Steps = steps;
        _giveUpMessage = giveUpMessage;
        Counterexample = counterexample;
    }

    /// <summary>The verdict.</summary>
    public Verdict Verdict { get; }

    /// <summary>Whether the history is linearizable.</summary>
    public bool IsLinearizable => Verdict == Verdict.Linearizable;

    /// <summary>The number of model steps that the check took.</summary>
    public long Steps { get; }

    /// <summary>The counterexample if the history is not linearizable; otherwise null.</summary>
    public Counterexample? Counterexample { get; }

    /// <summary>Returns the verdict as text, with the shortest failing prefix if the history is not linearizable.</summary>
    public override string ToString() => Verdict switch
    {
        Verdict.Linearizable => "The history is linearizable.",
        Verdict.GivenUp => _giveUpMessage!,
        _ => TextReport.Render(Counterexample!),
    };

    /// <summary>Returns a self-contained HTML page with the verdict, and a diagram of the counterexample if there is one.</summary>
    public string ToHtml() => HtmlReport.Render(this);

    /// <summary>Writes <see cref="ToHtml"/> to a file, overwriting it if it exists.</summary>
    /// <param name="path">The path of the file. Its directory must exist.</param>
    public void WriteHtml(string path) => File.WriteAllText(path, ToHtml(), new UTF8Encoding(encoderShouldEmitUTF8Identifier: false));
}
