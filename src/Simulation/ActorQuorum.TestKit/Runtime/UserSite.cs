using System.Diagnostics;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>
/// Analyses a stack trace to find the user's source line and the library types that this line has called. The simulator uses it to say
/// where an exception or a nondeterministic call came from.
/// </summary>
internal sealed class UserSite
{
    private readonly List<string> _calledTypes = [];
    private readonly List<StackFrame> _application = [];
    private readonly List<StackFrame> _packages = [];

    public UserSite(StackTrace stack)
    {
        foreach (var frame in stack.GetFrames())
        {
            if (frame.GetMethod()?.DeclaringType is not { } type) continue;

            // Stop at the simulator's event loop, because the frames beyond it belong to the test that drives the simulation.
            if (type is { Namespace: "ActorQuorum.TestKit.Processes", Name: "Simulation" }) break;
            var origin = UserAssemblies.GetOrigin(type);
            if (origin == AssemblyOrigin.Application) _application.Add(frame);
            if (origin == AssemblyOrigin.Package) _packages.Add(frame);
            if (_application.Count == 0 && type.Assembly != typeof(object).Assembly && type.Assembly != typeof(UserSite).Assembly)
                _calledTypes.Add(type.FullName ?? type.Name);
        }
    }

    /// <summary>Whether the stack has code of the application, or of a package that the application has chosen.</summary>
    public bool HasUserCode => _application.Count + _packages.Count > 0;

    /// <summary>
    /// The innermost library type on the stack, excluding .NET's core library. Empty if the user's code made the call directly.
    /// </summary>
    public string Caller => _calledTypes.FirstOrDefault("");

    public static UserSite Of(Exception error) => new(new(error, fNeedFileInfo: true));

    public static UserSite Here(bool withLines = true) => new(new(withLines));

    /// <summary>
    /// Returns an exception's message. For a cancellation, whose message is uninformative, the user's source line is appended.
    /// </summary>
    public static string Explain(Exception error) => error is OperationCanceledException
        ? $"{error.Message} The {error.GetType().Name} was thrown {Of(error)}. Catch it where a lock can be lost or a timeout can expire."
        : error.Message;

    /// <summary>Whether the call went through a library type whose full name contains this text.</summary>
    public bool GoesThrough(string type) => _calledTypes.Exists(called => called.Contains(type));

    public override string ToString()
    {
        List<StackFrame> frames = [.. _application, .. _packages];
        if (frames.Find(frame => frame.GetFileName() is not null) is { } known)
            return FormattableString.Invariant($"at {known.GetFileName()}:line {known.GetFileLineNumber()}");
        return frames is [var first, ..] ? $"in {first.GetMethod()!.DeclaringType}.{first.GetMethod()!.Name}"
            : Caller.Length > 0 ? $"in {Caller}"
            : "in .NET";
    }
}
