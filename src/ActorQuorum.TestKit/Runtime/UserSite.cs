using System.Diagnostics;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>Finds the user's code in a stack, and the libraries that it has called.</summary>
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

            // Below the simulator's loop is the test that drives it.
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

    /// <summary>The innermost type of a library, apart from .NET's core. It is empty if the user's code has made the call itself.</summary>
    public string Caller => _calledTypes.FirstOrDefault("");

    public static UserSite Of(Exception error) => new(new(error, fNeedFileInfo: true));

    public static UserSite Here(bool withLines = true) => new(new(withLines));

    /// <summary>Returns an exception's message. The message of a cancellation says nothing, so the user's line is added to it.</summary>
    public static string Explain(Exception error) => error is OperationCanceledException
        ? $"{error.Message} The {error.GetType().Name} was thrown {Of(error)}. Catch it where a lock can be lost or a timeout can expire."
        : error.Message;

    /// <summary>Whether the call has passed a type of a library with this text in its name.</summary>
    public bool Passes(string type) => _calledTypes.Exists(called => called.Contains(type, StringComparison.Ordinal));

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
